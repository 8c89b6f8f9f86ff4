#!/usr/bin/env bash
# Floods five members over a link of 2, 10 and 100 Mbit/s with a queue of 50 ms. Alone, a flood must
# lose under 5 % of its packets and use over 70 % of the link. A TCP connection beside it must get a
# quarter. Nobody may be declared down.
#
#   Tests/Scenes/congestion.sh FLOODER
set -Eeuo pipefail
export LC_ALL=C

if [[ $1 != --inside ]]; then
  users=()
  (($(id -u) == 0)) || users=(--user --map-root-user)
  exec unshare "${users[@]}" --net --mount "$0" --inside "$@"
fi
program=$2 seconds=10 status=0
log=$(mktemp)
trap 'kill $(jobs -p) 2>/dev/null || true; rm "$log"' EXIT

mount -t tmpfs tmpfs /run
ip link add switch up type bridge
for host in 1 2; do
  ip netns add "$host"
  ip link add "port$host" up master switch type veth peer name eth0 netns "$host"
  ip -n "$host" address add "10.0.0.$host/24" dev eth0
  ip -n "$host" link set eth0 up
  ip -n "$host" link set lo up
done
ip netns exec 2 iperf3 --server >/dev/null &

# Floods a link of $1 Mbit/s by $2, beside TCP if there is a $3; `counts` is the link's line then.
flood() {
  local receivers
  tc qdisc add dev port2 root tbf rate "$1mbit" burst "$(($1 > 10 ? 32 : 4))kb" latency 50ms
  : >"$log"
  ip netns exec 2 "$program" receive 10.0.0.2 5 >>"$log" 2>&1 &
  receivers=$!
  sleep 0.5
  ip netns exec 1 "$program" "$2" 10.0.0.1 5 10.0.0.2 "$seconds" >>"$log" 2>&1 &
  [[ -z ${3:-} ]] || kilobits=$(
    ip netns exec 1 iperf3 --client 10.0.0.2 --time $((seconds - 1)) --format k |
      awk '/receiver/ { print $7 }'
  )
  wait $! || { echo "a member is down, or a send failed" && status=1; }
  counts=$(tc -s qdisc show dev port2 | grep Sent)
  # The sender exits without leaving, so it is rightly down after its last line.
  ! sed '/^the flood is over/q' "$log" | grep 'member is down' || status=1
  kill "$receivers"
  wait "$receivers" 2>/dev/null || true
  tc qdisc del dev port2 root
}

for rate in 2 10 100; do
  for kind in broadcast send; do
    flood "$rate" "$kind"
    alone=$counts
    flood "$rate" "$kind" tcp
    awk -v rate="$rate" -v kind="$kind" -v seconds="$seconds" -v tcp="$kilobits" '{
      used = $2 * 8 / seconds / rate / 1e4; lost = 100 * $7 / ($4 + $7); share = tcp / rate / 10
      printf "%3d Mbit/s, %-9s: uses %3.0f %%, loses %.1f %%; TCP beside it gets %.0f %%\n",
        rate, kind, used, lost, share
      exit !(used > 70 && lost < 5 && share >= 25)
    }' <<<"$alone" || status=1
  done
done
exit $status
