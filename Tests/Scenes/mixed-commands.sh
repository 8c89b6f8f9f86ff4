#!/usr/bin/env bash
# Runs a node of each of two builds of `grapevine`, and uses both nodes with both commands: by
# joining their cluster, and through their control sockets.
#
#   Tests/Scenes/mixed-commands.sh FOLDER    with the programs `old` and `new`
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
programs=$1
trap 'echo "failed in line $LINENO" >&2; tail "$folder"/{out,700?} >&2' ERR

# Runs the program $2 with the arguments that follow. It must print a line for the pattern $1.
expect() {
  timeout 60 "$programs/$2" "${@:3}" >"$folder/out" 2>&1
  grep -aE -m 1 -- "$1" "$folder/out"
}

declare -A ports=([old]=7000 [new]=7001)
for node in old new; do
  log=$folder/${ports[$node]}
  : >"$log"
  "$programs/$node" node --bind "127.0.0.1:${ports[$node]}" --join :7000 --name "$node" \
    --control "$folder/$node" --on echo cat --on news true >"$log" 2>&1 &
  shows "${ports[$node]}" started
done
shows 7000 'joined  *new'

for program in old new; do
  expect 'reached 2 members' "$program" broadcast news hello --join :7000
  for node in old new; do
    expect "from-$program" "$program" ask echo "from-$program" --to "$node" --join :7000
    timeout 60 "$programs/$program" set "key-$program" "$program-$node" --control "$folder/$node"
    for reader in old new; do
      timeout 60 bash -c 'until [[ $("$@" 2>&1) == "$0" ]]; do sleep 0.1; done' "$program-$node" \
        "$programs/$program" get "$node" "key-$program" --control "$folder/$reader"
    done
    expect '^old .* live' "$program" members --control "$folder/$node"
  done
done
