# Catches faults of the commands that join a cluster, and processes that `grapevine lead` leaves
# behind.
source .ci/lib/builds.sh

needs_namespaces
build_release
timeout 600 Tests/Operators/commands.sh "$grapevine_program"
timeout 600 Tests/Operators/lead.sh "$grapevine_program"
