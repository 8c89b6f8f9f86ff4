# Catches what the quick tests find. This is the README's test command, as it stands there.
#
# Reads: everything
source .ci/lib/builds.sh

once build_debug
tested swift test --quiet --disable-xctest
! grep -aE '^[0-9T:.-]+Z (warning|error) ' "$results/tests" ||
  fail "a test's node has logged this to standard error: set its logSink"
