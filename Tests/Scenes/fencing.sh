#!/usr/bin/env bash
# Runs four workers of the program Fenced and an outsider, each on a host of its own, under signals
# and cuts. Within three seconds after each heal, the store must accept writes for every shard. With
# OLD, the workers start as that program, and are replaced one by one between the cuts.
#
#   Tests/Scenes/fencing.sh NEW [OLD]
set -Eeuo pipefail
export LC_ALL=C

if [[ $1 != --inside ]]; then
  users=()
  (($(id -u) == 0)) || users=(--user --map-root-user)
  exec unshare "${users[@]}" --net --mount "$0" --inside "$@"
fi
new=$2 old=${3:-}
folder=$(mktemp -d)
processes=()
trap 'disown -a; kill -9 "${processes[@]}" 2>/dev/null || true; rm -r "$folder"' EXIT
mkdir "$folder/store"

mount -t tmpfs tmpfs /run
ip link add switch up type bridge
for host in 1 2 3 4 5; do
  ip netns add "$host"
  ip link add "port$host" up master switch type veth \
    peer name eth0 address "02:00:00:00:00:0$host" netns "$host"
  ip -n "$host" address add "10.0.0.$host/24" dev eth0
  ip -n "$host" link set eth0 up
  # Fixed neighbours keep ARP's own delays out of the times.
  for other in 1 2 3 4 5; do
    ip -n "$host" neighbour add "10.0.0.$other" lladdr "02:00:00:00:00:0$other" dev eth0
  done
done

now() { echo $((${EPOCHREALTIME/./} / 1000)); }

# Starts the program $1 on the host $2.
start() {
  ip netns exec "$2" "$1" "$folder/store" "10.0.0.$2" "10.0.0.$(($2 % 4 + 1))" \
    >>"$folder/log" 2>&1 &
  processes[$2]=$!
}

# With "add", the host $2 no longer receives or sends; "del" undoes that.
deaf() { tc qdisc "$1" dev "port$2" root pfifo limit 0; }
mute() { tc -n "$2" qdisc "$1" dev eth0 root pfifo limit 0; }
cut_off() { deaf "$@" && mute "$@"; }

epochs() { cut -d ' ' -f 1 "$folder"/store/*; }

# Succeeds if the store has accepted a write for each shard within the last 250 ms.
all_write() {
  cat "$folder"/store/* 2>/dev/null |
    awk -v since=$(($(now) - 250)) '$2 >= since { count++ } END { exit count != 12 }'
}

# Watches the store for $2 ms: after the first $3, all shards must be written. $1 names the step.
recovers() {
  local began last=0
  began=$(now)
  while (($(now) - began < $2)); do
    all_write || last=$(($(now) - began))
    sleep 0.05
  done
  echo "$1: all shards accept writes after $last ms"
  ((last <= $3)) || {
    cat "$folder/log" "$folder"/store/* >&2
    exit 1
  }
}

# Applies the fault $1 to the host $2 for six seconds.
suffers() {
  "$1" add "$2"
  sleep 6
  "$1" del "$2"
  recovers "$1, host $2" 6000 3000
}

for host in 1 2 3 4; do start "${old:-$new}" "$host"; done
OUTSIDER=1 start "$new" 5
recovers "start" 8000 6000

if [[ $old ]]; then
  for host in 1 2 3 4; do
    kill "${processes[host]}"
    wait "${processes[host]}"
    start "$new" "$host"
    recovers "upgrade of host $host" 4000 1000
    # The last worker of the old release and one of the new, each on the small side of a split.
    ((host != 2)) || { suffers cut_off 1 && suffers cut_off 4; }
  done
  exit
fi

before=$(epochs)
for fault in deaf mute cut_off; do
  suffers "$fault" 5
  [[ $(epochs) == "$before" ]] || { echo "the outsider has cost the workers locks" && exit 1; }
done
# A worker that was damped gets its keys back some seconds after the heal.
for fault in deaf mute cut_off; do suffers "$fault" 4 && recovers "afterwards" 5000 1000; done
kill -STOP "${processes[3]}"
sleep 4
kill -CONT "${processes[3]}"
recovers "a pause" 6000 3000
disown "${processes[2]}"
kill -KILL "${processes[2]}"
sleep 1
start "$new" 2
recovers "kill -9 and a restart" 6000 3000
kill "${processes[1]}"
recovers "SIGTERM" 3000 1000
