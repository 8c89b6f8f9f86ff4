#!/usr/bin/env bash
# Runs `grapevine lead` on three hosts, and ends or pauses the leader in every way.
#
#   Tests/Scenes/lead.sh GRAPEVINE
set -Eeuo pipefail
# shellcheck source=Tests/Scenes/support/processes.sh
source "${BASH_SOURCE[0]%/*}/support/processes.sh"
grapevine=$1 ledger=$folder/ledger
trap 'echo "failed in line $LINENO" >&2; tail -n 8 "$folder"/{host-?,ledger} >&2' ERR
declare -A holder process

ip link add bridge0 up type bridge
for host in 1 2 3; do
  unshare --net sleep 600 &
  holder[$host]=$!
  until [[ $(readlink "/proc/$!/ns/net") != $(readlink /proc/$$/ns/net) ]]; do sleep 0.01; done
  ip link add "port$host" up master bridge0 type veth peer eth0 netns $!
  nsenter -t $! -n sh -c "ip address add 10.0.0.$host/24 dev eth0 && ip link set eth0 up"
done

# The job appends its epoch, and has a child and a daemon that ignore SIGTERM.
cat >"$folder/job" <<'JOB'
(trap '' TERM; exec sleep 600) &
child=$!
setsid -f sh -c 'trap "" TERM; echo $$ >"$0"; exec sleep 600' "$1.$GRAPEVINE_EPOCH.daemon"
until [ -s "$1.$GRAPEVINE_EPOCH.daemon" ]; do sleep 0.01; done
echo $$ $child "$(cat "$1.$GRAPEVINE_EPOCH.daemon")" >"$1.$GRAPEVINE_EPOCH"
trap 'sleep 0.3; echo "$GRAPEVINE_EPOCH $GRAPEVINE_NODE" >>"$1"; exit 7' TERM
while echo "$GRAPEVINE_EPOCH $GRAPEVINE_NODE" >>"$1"; do sleep 0.02; done
JOB

stand() {
  nsenter -t "${holder[$1]}" -n "$grapevine" lead --name "host-$1" --bind :7000 --min-members 3 \
    --join 10.0.0.1 --join 10.0.0.2 --join 10.0.0.3 --stop-timeout 1s \
    cron -- sh "$folder/job" "$ledger" 2>"$folder/host-$1" &
  process[$1]=$!
}

eventually() {
  local tries
  for ((tries = 0; tries < 600; tries++)); do "$@" && return || sleep 0.05; done
  false
}

has_new_epoch() { [[ $(sort -n "$ledger" | tail -n 1 | cut -d ' ' -f 1) -gt $epoch ]]; }
has_ended() { for id; do [[ ! -e /proc/$id ]] || return 1; done; }
# The lines that a store would refuse, because it has seen a higher epoch.
refused() { awk '$1 "" < highest { print } $1 "" > highest { highest = $1 "" }' "$ledger"; }

# Waits for the next leader, and for the end of all that the last one had started.
next_leader() {
  eventually has_new_epoch
  eventually has_ended "${job[@]}"
  read -r epoch name < <(sort -n "$ledger" | tail -n 1)
  read -ra job <"$ledger.$epoch"
  leader=${name#host-}
  echo "$name leads with the epoch $epoch; $(refused | wc -l) lines so far can be refused"
}

# Checks the exit status of the leader's `grapevine`, and starts it again.
ends_with() {
  local status=0 host=$leader
  wait "${process[$host]}" 2>/dev/null || status=$?
  [[ $status == "$1" ]]
  next_leader
  stand "$host"
  eventually grep -q ' leads$' "$folder/host-$host"
  sleep 2
}

: >"$ledger"
epoch=0 job=()
for host in 1 2 3; do stand $host; done
next_leader

echo '--- SIGTERM: the next job starts after this one has ended, whose status is passed on'
kill -TERM "${process[$leader]}"
ends_with 7
echo '--- kill -9 of the command'
kill -9 "${job[0]}"
ends_with 137
[[ -z $(refused) ]]
echo '--- kill -9 of grapevine'
kill -9 "${process[$leader]}"
ends_with 137

echo '--- a pause: the job runs on with a lower epoch, until grapevine wakes'
paused=$leader former=$epoch
kill -STOP "${process[$paused]}"
eventually has_new_epoch
sleep 0.5
refused | grep -c "^$former host-$paused$"
kill -CONT "${process[$paused]}"
next_leader
eventually grep 'the lock was lost' "$folder/host-$paused"
tail -n 1 "$folder/host-$leader" | grep 'leading with'

echo '--- the paused host stands again, and a signal ends those that wait'
for host in 1 2 3; do
  [[ $host == "$paused" || $host == "$leader" ]] && continue
  kill -TERM "${process[$host]}"
  wait "${process[$host]}" || status=$?
  [[ $status == 143 ]]
done
kill -TERM "${process[$leader]}"
next_leader
[[ $leader == "$paused" ]]
kill -9 "${process[$leader]}"
eventually has_ended "${job[@]}"
