# Catches what the tests find that the quick run leaves out: broken links in real networks, paused
# and killed processes, time limits, and the long scenarios of eval.
source .ci/lib/builds.sh

needs_namespaces
needs dnsmasq dnsmasq-base
needs nft nftables
needs conntrack conntrack
needs socat socat
needs promtool prometheus
build_debug
tested_slowly --skip "$engine_tests"
tested_slowly --filter "$timed_tests" --no-parallel
