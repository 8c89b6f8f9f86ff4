#!/usr/bin/env bash
# Runs the example MemberWatcher as two processes. The first must print each event once.
#
#   Tests/Scenes/member-watcher.sh PROGRAM
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
program=$1

# Starts a process with the port $1, and waits until it reads commands from its pipe.
start_with_input() {
  : >"$folder/$1"
  stdbuf -oL "$program" "$1" <>"$folder/input-$1" >"$folder/$1" 2>&1 &
  shows "$1" '^commands: ' >/dev/null
}

# Types the command $1 into the second process, and waits until the first prints the pattern $2.
# Without the wait, the next change could replace this one before it is sent.
enter() {
  echo "$1" >"$folder/input-7001"
  shows 7000 "^node-7001 $2"
}

mkfifo "$folder"/input-{7000,7001}
start_with_input 7000
start_with_input 7001
shows 7000 '^node-7001 joined$'
enter 'set role web' 'set role'
enter 'set status busy' 'set status'
enter 'delete role' 'deleted role'
enter 'set status busy 1' 'deleted status'
enter leave left
wait $!

start_with_input 7001
shows 7000 '^node-7001 restarted$'
kill -9 $!
wait $! 2>/dev/null || true
shows 7000 '^node-7001 is down$' 2

# On a machine that stalls, a live member can go down and come up in between.
diff - <(sed -n 's/^node-7001 //p' "$folder/7000" | grep -vE '^is (down|up)$') <<END
joined
set role to web, version 1
set status to busy, version 2
deleted role, version 3
set status to busy, version 4
deleted status, version 5
left
restarted
END
