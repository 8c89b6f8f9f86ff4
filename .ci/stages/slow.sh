# Catches what the tests find that the quick run leaves out: broken links in real networks, paused
# and killed processes, time limits, and the long scenarios of eval.
#
# Reads: library integrations command eval thresholds tests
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
