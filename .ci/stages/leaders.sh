# Catches two jobs at once under `grapevine lead`, or none, through real cuts, pauses and
# restarts. It also catches slow failover, which it measures beside `etcdctl lock`.
#
#   DURATION=1200 .ci/run leaders    injects random faults for so many seconds
#
# Reads: library command
source .ci/lib/builds.sh

needs_lab
needs etcd etcd-server
needs etcdctl etcd-client
once build_release
in_real_time

duration=${DURATION:-120}
bounded python3 -B Tests/Scenes/lead-lease.py "$grapevine_program"
bounded python3 -B Tests/Scenes/lead-deployments.py "$grapevine_program"
draw_fresh_seed
patience=$((duration + 600)) \
  bounded python3 -B Tests/Scenes/lead-faults.py "$grapevine_program" "$duration" "$fresh"
bounded python3 -B Tests/Scenes/lead-failover.py "$grapevine_program"
