# Catches faults of the command as real processes: its control socket, the manual's proxy recipes,
# and processes that `grapevine lead` leaves behind. It needs root, to act as other users.
#
# Reads: runtime command docs/operations/daemon.md docs/examples/proxies/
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
beside timeout 600 Tests/Scenes/commands.sh "$grapevine_program"
beside env KEYED=1 timeout 600 Tests/Scenes/commands.sh "$grapevine_program"
for scene in Tests/Scenes/lead.py Tests/Scenes/daemon.py Tests/Scenes/trouble.py \
  Tests/Scenes/strangers.py Tests/Scenes/recipe.py; do
  beside bounded python3 -B "$scene" "$grapevine_program"
done
wait_for_all
