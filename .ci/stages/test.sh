# Catches what the quick tests find. This is the README's test command, as it stands there.
#
# Reads: everything
source .ci/lib/builds.sh

once build_debug
tested swift test --quiet --disable-xctest
