# Catches errors and warnings in what the README's test command builds.
#
# Reads: engine runtime integrations command eval tests
source .ci/lib/builds.sh

once build_debug
