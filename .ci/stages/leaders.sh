# Catches two jobs at once under `grapevine lead`, or none, through real cuts, pauses and restarts.
#
# Reads: engine runtime command
source .ci/lib/builds.sh

needs_lab
once build_release
in_real_time

beside bounded python3 -B Tests/Scenes/lead-lease.py "$grapevine_program"
beside bounded python3 -B Tests/Scenes/lead-deployments.py "$grapevine_program"
beside bounded python3 -B Tests/Scenes/lead-faults.py "$grapevine_program" 90 1
wait_for_all
