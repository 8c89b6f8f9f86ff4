# Catches faults of the command as real processes: its control socket, the manual's proxy recipes,
# and processes that `grapevine lead` leaves behind. It needs root, to act as other users.
#
# Reads: library command docs/operations/daemon.md docs/examples/proxies/
source .ci/lib/builds.sh

needs_lab
needs /usr/bin/python3 python3
needs nginx nginx-light
needs curl curl
needs haproxy haproxy
needs strace strace
needs zsh zsh
once build_release
in_real_time
timeout 600 Tests/Scenes/commands.sh "$grapevine_program"
timeout 600 python3 -B Tests/Scenes/lead.py "$grapevine_program"
bounded python3 -B Tests/Scenes/daemon.py "$grapevine_program"
bounded python3 -B Tests/Scenes/trouble.py "$grapevine_program"
bounded python3 -B Tests/Scenes/strangers.py "$grapevine_program"
bounded python3 -B Tests/Scenes/recipe.py "$grapevine_program"
