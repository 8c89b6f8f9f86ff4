# Catches a fault on a real host that `grapevine doctor` misses, blames on another host or keeps
# after its cure; and problems in a healthy cluster. The stage `scenes` tries the other faults.
#
# Reads: Sources/GrapevineCore/Services/Checkups/ Sources/Grapevine/Diagnostics/ command
source .ci/lib/builds.sh

needs_lab
once build_release
in_real_time
for fault in blocked-tcp blocked-udp rejected-tcp small-mtu wrong-address missing-key other-label calm; do
  beside env CALM=60 timeout 600 python3 -B Tests/Scenes/doctor.py "$grapevine_program" "$fault"
done
wait_for_all
