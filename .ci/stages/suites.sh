# Catches errors and warnings in the slow suites, which the README's test command doesn't compile.
#
# Reads: library integrations command eval tests
source .ci/lib/builds.sh

once build_slow
