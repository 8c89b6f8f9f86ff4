# Catches what the tests find that the quick run leaves out: broken links in real networks, paused
# and killed processes, time limits, the long scenarios of eval, and hostile peers.
#
# Reads: engine runtime integrations command eval thresholds tests
source .ci/lib/builds.sh

needs_namespaces
needs dnsmasq dnsmasq-base
needs nft nftables
needs conntrack conntrack
needs socat socat
needs promtool prometheus
once build_slow
in_real_time
tested_slowly "$debug_tests" --skip "$engine_tests|$manual_tests|HostileTests"
tested_slowly "$debug_tests" --filter "$timed_tests" --no-parallel
# The default limits are made for these sizes and intervals.
FULL=1 tested_slowly "$debug_tests" --filter HostileTests
