# Catches a comparison with other systems that no longer builds, or leaves a cell empty; a
# killed process that is no longer known about as soon as in Erlang; and a slow next leader.
#
# Reads: library command eval
source .ci/lib/eval.sh

needs go golang-go
needs /usr/share/gocode/src/github.com/hashicorp/memberlist golang-github-hashicorp-memberlist-dev
needs erl erlang-base
needs redis-server redis-server
needs gcc gcc
needs jq jq
once build_release
in_real_time
evaluated peers --nodes 8 --runs 1 --duration 2s
jq -e '.systems | length == 5 and .["bare sockets"].kill_ms.p50 > 0 and
  all(.[]; all(.update_ms.p50, .busy_update_ms.p50, .busy[], .memory_bytes; . > 0)) and
  all(.Grapevine, .memberlist, .Erlang;
    all(.kill_ms.p50, .silence_ms.p50, .sync_ms.p50, .join_ms; . > 0))' "$results/evaluated.json" ||
  fail "a system or one of its figures is missing"
evaluated exits
jq -e '.kill_ms.p50 <= .erlang_ms.p50 + 30 and .leader_ms.p50 <= 100' "$results/evaluated.json" ||
  fail "a kill takes 30 ms longer than in Erlang, or the next leader over 100 ms"
