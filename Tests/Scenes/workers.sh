#!/usr/bin/env bash
# Runs three processes of the worker OLD in a network of their own, and replaces them with NEW, one
# by one. No shard may have two workers at a time, epochs must rise, and after each step all twelve
# shards must have a worker. Without NEW, workers are also killed and paused.
#
#   Tests/Scenes/workers.sh OLD [NEW]
set -Eeuo pipefail
export LC_ALL=C

if [[ $1 != --inside ]]; then
  users=()
  (($(id -u) == 0)) || users=(--user --map-root-user)
  exec unshare "${users[@]}" --net "$0" --inside "$@"
fi
old=$2
new=${3:-$2}
log=$(mktemp)
trap 'disown -a; kill -9 "${workers[@]}" 2>/dev/null || true; rm -f "$log"' EXIT
ip link set lo up
workers=()
step_began=$EPOCHREALTIME

# Starts the program $1 on the port $2; it joins the worker on the port $3, if there is one.
start() {
  "$1" "127.0.0.1:$2" ${3:+"127.0.0.1:$3"} >>"$log" 2>&1 &
  workers[$2]=$!
}

# Sends the signal $1, which leaves no time for a last line, to the worker on the port $2.
halt() {
  disown "${workers[$2]}"
  echo "$EPOCHREALTIME 127.0.0.1:$2 halts" >>"$log"
  kill "-$1" "${workers[$2]}"
}

# Succeeds if the log so far is without fault, and $1 workers have all shards.
judge() {
  sort -sn "$log" | awk -v wanted="$1" -v began="$step_began" '
    $3 == "starts" {
      if ($4 in holder) fault = $2 " starts " $4 ", which " holder[$4] " has"
      if ($7 "" <= epoch[$4]) fault = "the epoch of " $4 " does not rise"
      if ($1 > began && $4 in freed && $1 - freed[$4] > gap) gap = $1 - freed[$4]
      holder[$4] = $2
      epoch[$4] = $7 ""
    }
    $3 == "stops" || $3 == "halts" {
      for (key in epoch) if (key in holder && holder[key] == $2 && ($3 == "halts" || key == $4)) {
        delete holder[key]
        freed[key] = $1
      }
    }
    END {
      for (key in holder) { held++; if (!share[holder[key]]++) count++ }
      for (name in share) shares = shares " " share[name]
      printf "%s", fault ? fault : sprintf("shares%s, longest gap %d ms", shares, gap * 1000)
      exit fault != "" || held != 12 || count != wanted
    }'
}

# Waits until $1 workers have had the same shards for half a second; $2 names the step.
settles() {
  local tries verdict last=
  for ((tries = 0; tries < 120; tries++)); do
    sleep 0.5
    if verdict=$(judge "$1") && [[ $verdict == "$last" ]]; then
      echo "$2: $verdict"
      step_began=$EPOCHREALTIME
      return
    fi
    last=$verdict
  done
  cat "$log" >&2
  echo "$2: $verdict" >&2
  return 1
}

start "$old" 7000
settles 1 "one worker"
start "$old" 7001 7000
start "$old" 7002 7000
settles 3 "three workers"
for port in 7000 7001 7002; do
  kill "${workers[port]}"
  wait "${workers[port]}"
  settles 2 "SIGTERM"
  start "$new" "$port" $((7000 + (port - 7000 + 1) % 3))
  settles 3 "its replacement"
done
(($# == 2)) || exit 0

halt KILL 7001
settles 2 "kill -9"
start "$new" 7001 7000
settles 3 "it returns"
# Until the killed voter is replaced, the others need each other.
sleep 4
halt STOP 7002
settles 2 "a pause"
kill -CONT "${workers[7002]}"
settles 3 "it resumes"
