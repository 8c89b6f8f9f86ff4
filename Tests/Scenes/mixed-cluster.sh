#!/usr/bin/env bash
# Runs a cluster in a network of its own, half of it the program OLD and half NEW, both built from
# Tests/Consumer/Releases/members.swift. Nodes of each kind are killed or stopped in turn. All others
# must report each crash within 8 s, and no live member; the times are printed.
#
#   [NODES=32] [CRASHES=4] Tests/Scenes/mixed-cluster.sh OLD NEW
set -Eeuo pipefail
export LC_ALL=C

if [[ $1 != --inside ]]; then
  users=()
  (($(id -u) == 0)) || users=(--user --map-root-user)
  exec unshare "${users[@]}" --net "$0" --inside "$@"
fi
programs=("$2" "$3")
kinds=(old new)
signals=(KILL STOP)
half=$((${NODES:-32} / 2))
crashes=${CRASHES:-4}
log=$(mktemp)
processes=()
trap 'kill -9 "${processes[@]}" 2>/dev/null || true; rm -f "$log"' EXIT
ip link set lo up

# Waits until $1 lines of the log match $2.
await() {
  local tries
  for ((tries = 0; tries < 300; tries++)); do
    (($(grep -c "$2" "$log") < $1)) || return 0
    sleep 0.1
  done
  tail -n 20 "$log"
  echo "after 30 s, fewer than $1 lines match '$2'" >&2
  exit 1
}

# Starts $3 nodes of the kind with the number $1, whose names begin with $2.
start() {
  "${programs[$1]}" "${@:2}" >>"$log" 2>&1 &
  processes+=($!)
  disown
  await "$3" " $2-[0-9]* joined$"
}

start 0 old "$half" seed
start 1 new "$half"
for ((crash = 0; crash < crashes; crash++)); do start $((crash % 2)) "victim$crash" 1; done
# Observers need several heartbeats to learn their rhythm.
sleep 15

for ((crash = 0; crash < crashes; crash++)); do
  signal=${signals[crash / 2 % 2]}
  report="^[0-9]* \(old\|new\)-[0-9]* down victim$crash-0$"
  began=$((${EPOCHREALTIME/./} / 1000))
  echo "$began halts victim$crash-0" >>"$log"
  kill "-$signal" "${processes[crash + 2]}"
  await $((2 * half)) "$report"
  known=$(grep "$report" "$log" | sort -n | awk 'END { print $1 }')
  echo "SIG$signal, ${kinds[crash % 2]} node: all knew after $((known - began)) ms"
  ((known - began < 8000)) || { echo "that is more than 8 s" >&2; exit 1; }
  sleep "1.$((RANDOM % 10))"
done

awk '$2 == "halts" { halted[$3] } $3 == "down" && !($4 in halted) { print; wrong++ }
  END { print wrong + 0, "live members were reported down"; exit wrong > 0 }' "$log"
