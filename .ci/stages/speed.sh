# Measures speeds on real sockets, and catches those that miss their goals. It also catches a
# measurement that no longer runs. Nothing else may run beside it.
source .ci/lib/eval.sh
source .ci/lib/budget.sh

on_loopback() { evaluated "$@" --network loopback; }

# The comparison with other systems must leave no cell empty.
peers() {
  evaluated peers --nodes 8 --runs 1 --duration 2s
  jq -e '.systems | length == 5 and .["bare sockets"].kill_ms.p50 > 0 and
    all(.[]; all(.update_ms.p50, .busy_update_ms.p50, .busy[], .memory_bytes; . > 0)) and
    all(.Grapevine, .memberlist, .Erlang;
      all(.kill_ms.p50, .silence_ms.p50, .sync_ms.p50, .join_ms; . > 0))' "$results/evaluated.json" ||
    fail "a system or one of its figures is missing"
}

exits() {
  evaluated exits
  jq -e '.kill_ms.p50 <= .erlang_ms.p50 + 30 and .leader_ms.p50 <= 100' "$results/evaluated.json" ||
    fail "a kill takes 30 ms longer than in Erlang, or the next leader over 100 ms"
}

report() {
  evaluated report "$results/report.html" --nodes 16 --runs 10
  [[ $(grep -c '<figure' "$results/report.html") == 10 ]] || fail "plots are missing"
  ! grep -qi -e 'http' -e '<script' "$results/report.html" || fail "the page needs a network"
}

failover() { bounded python3 -B Tests/Scenes/lead-failover.py "$grapevine_program"; }
congestion() { bounded python3 -B Tests/Scenes/congestion.py "$optimized/Flooder"; }

needs_lab
needs go golang-go
needs /usr/share/gocode/src/github.com/hashicorp/memberlist golang-github-hashicorp-memberlist-dev
needs erl erlang-base
needs redis-server redis-server
needs gcc gcc
needs jq jq
needs iperf3 iperf3
needs etcd etcd-server
needs etcdctl etcd-client
once build_release
within_minutes 45 peers exits report failover congestion \
  'on_loopback propagate --nodes 64 --runs 5'{,' --loss 0.25'} \
  'on_loopback '{discover,bootstrap,'detect --kill both'}' --nodes 64 --runs 2' \
  'on_loopback '{idle,load}' --nodes 64 --duration 5s' \
  'on_loopback sync --keys 10000 '{'--runs 2','--live --nodes 8 --runs 1'} \
  'on_loopback compare push --nodes 8 --runs 1 --duration 1s --interval 100ms' \
  'evaluated '{calls,'messages --speed','messages --overload','reads --runs 1','ring --nodes 5'}
