#!/usr/bin/env bash
# Runs docs/guides/tutorial.md without a person: three nodes in three processes join, one sets a
# key, is killed and restarts under its name, and all leave. Prints what each process printed, and
# how long the others took to see each step. The nodes write to files, so they show only the sizes
# of values.
#
#   docs/examples/three-terminals.sh            builds grapevine and uses it
#   docs/examples/three-terminals.sh PROGRAM    uses this build of it
set -Eeuo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

program=${1:-}
if [[ -z $program ]]; then
  swift build --product grapevine
  program=$(swift build --show-bin-path)/grapevine
fi
folder=$(mktemp -d)
# The running processes, by terminal.
declare -A processes=()

clean_up() {
  local process
  for process in "${processes[@]}"; do kill -9 "$process" 2>/dev/null || true; done
  rm -rf "$folder"
}
trap clean_up EXIT

# Starts a node in the terminal $1 with the arguments that follow.
start() {
  local terminal=$1
  shift
  mkfifo "$folder/$terminal.typed"
  printf '$ swift run grapevine node %s\n' "$*" >"$folder/$terminal"
  "$program" node "$@" <"$folder/$terminal.typed" >>"$folder/$terminal" 2>&1 &
  processes[$terminal]=$!
  # Held open, so that standard input doesn't end.
  exec {writer}>"$folder/$terminal.typed"
  printf -v "typed_$terminal" '%s' "$writer"
}

# Types the line $2 in the terminal $1.
type_line() {
  local descriptor=typed_$1
  echo "$2" >>"$folder/$1"
  echo "$2" >&"${!descriptor}"
}

# Waits until the terminal $1 shows the text $2, for up to 20 s.
shows() {
  local terminal=$1 text=$2 attempt
  for ((attempt = 0; attempt < 2000; attempt++)); do
    ! grep -qF -- "$text" "$folder/$terminal" || return 0
    sleep 0.01
  done
  echo "terminal $terminal doesn't show '$text':" >&2
  cat "$folder/$terminal" >&2
  return 1
}

milliseconds() { echo $(($(date +%s%N) / 1000000)); }

# Notes how long after the time $2 all terminals from $4 on showed the text $3.
took() {
  local what=$1 since=$2 text=$3 terminal
  shift 3
  for terminal; do shows "$terminal" "$text"; done
  printf '%-48s %6d ms\n' "$what" "$(($(milliseconds) - since))" >>"$folder/times"
}

# Waits for the process of the terminal $1, whose exit status must be $2.
status_of() {
  local status=0
  wait "${processes[$1]}" || status=$?
  unset "processes[$1]"
  echo "exit status $status" >>"$folder/$1"
  [[ $status == "$2" ]] || { echo "terminal $1: exit status $status, not $2" >&2; return 1; }
}

seed=127.0.0.1:7000

since=$(milliseconds)
start one --bind $seed --name web-1 --set role=web
shows one started
start two --bind 127.0.0.1:7001 --join $seed --name web-2 --set role=web
start three --bind 127.0.0.1:7002 --join $seed --name db-1 --set role=db
took "three processes start and know each other" "$since" "db-1  role (2 B)" one two
shows three "web-2  role (3 B)"

since=$(milliseconds)
type_line two 'set motd hello, all'
took "all others have a new value" "$since" "web-2  motd (10 B)" one three
type_line three members
shows three "3 known, 3 live"

# The failure detectors learn the interval of the heartbeats.
sleep 5
since=$(milliseconds)
# Without this, the shell reports the kill, too.
{ kill -9 "${processes[two]}" && status_of two 137; } 2>/dev/null
took "all others report a kill -9" "$since" "DOWN       web-2" one three

since=$(milliseconds)
start again --bind 127.0.0.1:7001 --join $seed --name web-2 --set role=web
took "all others know the restarted node" "$since" "restarted  web-2" one three

since=$(milliseconds)
type_line three leave
took "all others know that a node left" "$since" "left       db-1" one again
status_of three 0
kill -TERM "${processes[again]}"
status_of again 0
shows one "left       web-2"
kill -TERM "${processes[one]}"
status_of one 0

for terminal in one two three again; do
  printf '\n== terminal %s\n' "$terminal"
  cat "$folder/$terminal"
done
printf '\n== times\n'
cat "$folder/times"
