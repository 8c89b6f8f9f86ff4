# Catches a node that hostile peers can stop, mislead or fill up, at the sizes and intervals that
# the default limits are made for.
#
# Reads: library integrations Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

once build_slow
in_real_time
FULL=1 tested_slowly "$debug_tests" --filter HostileTests
