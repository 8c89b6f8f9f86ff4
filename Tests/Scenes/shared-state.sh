#!/usr/bin/env bash
# Runs the examples FeatureFlags and RateLimiter of FOLDER as processes, and replaces all of them.
#
#   Tests/Scenes/shared-state.sh FOLDER
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"

programs=$1
declare -A processes

# Stops the process on the port $2 with the signal $3, and starts the program $1 there.
replace() {
  [[ ! -v processes[$2] ]] || { kill "-$3" "${processes[$2]}" && wait "${processes[$2]}" || true; }
  start "$programs/$1" "$2"
  processes[$2]=$!
}

start_node() {
  : >"$folder/node"
  "$programs/grapevine" node --bind 127.0.0.1:7003 --join 127.0.0.1:7000 --control "$folder/control" \
    </dev/null >"$folder/node" &
  shows node 'connected'
}

map() { "$programs/grapevine" map --join 127.0.0.1:7000 --timeout 30s "$@"; }

echo '--- flags outlive their writer, and three rollouts'
for port in 7000 7001 7002; do
  replace FeatureFlags $port TERM
  shows $port '^beta starts off$'
done
map set flags/ beta true
map set flags/ old true
map delete flags/ old
for signal in TERM KILL TERM; do
  for port in 7000 7001 7002; do
    replace FeatureFlags $port $signal
    [[ $(shows $port '^the flags are') == 'the flags are [beta=true]' ]]
  done
done
[[ $(map get flags/ beta) == true && $(map get flags/) == 'beta = true' ]]
! map get flags/ old || exit 1

echo '--- the command refuses a write that nobody would keep'
refusal=$(! "$programs/grapevine" map --join 127.0.0.1:7000 --timeout 5s set flogs/ beta true 2>&1)
grep 'no member uses the map' <<<"$refusal"

echo '--- a node of the command keeps a map, and a watcher follows it'
start_node
"$programs/grapevine" map --control "$folder/control" watch colors >"$folder/watcher" &
map set colors sky blue
shows watcher '^sky = blue$'
"$programs/grapevine" map --control "$folder/control" delete colors sky
shows watcher '^sky was deleted$'
jobs -p | xargs kill -9
wait 2>/dev/null
processes=()

echo '--- a used-up quota grants nothing in a rollout'
for port in 7000 7001 7002; do replace RateLimiter $port TERM; done
start_node
# Prints the answers of all servers that are running to a request of the user $1.
request() { "$programs/grapevine" ask --control "$folder/control" --timeout 30s request "$1" 2>/dev/null; }
await_servers() { until (($(request "user-$RANDOM" | grep -c true) == 3)); do sleep 0.1; done; }
await_servers
{ printf 'ask request alice\n%.0s' {1..700} && echo leave; } |
  "$programs/grapevine" node --bind 127.0.0.1:0 --join 127.0.0.1:7000 --json >"$folder/first"
(($(grep -c '"value": *"true"' "$folder/first") == 2000))
while :; do request alice || true; done >"$folder/later" &
for port in 7000 7001 7002; do
  replace RateLimiter $port TERM
  await_servers
done
echo "$(grep -c false "$folder/later") requests were refused"
! grep true "$folder/later" || exit 1
[[ $(request alice | grep -c false) == 3 ]]
