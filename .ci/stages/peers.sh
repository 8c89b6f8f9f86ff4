# Catches a comparison with memberlist and Erlang that no longer builds, or leaves a cell empty.
source .ci/lib/eval.sh

needs go golang-go
needs /usr/share/gocode/src/github.com/hashicorp/memberlist golang-github-hashicorp-memberlist-dev
needs erl erlang-base
needs jq jq
build_release
evaluated peers --nodes 8 --runs 1 --duration 2s
jq -e '.systems | length == 3 and
  all(.[]; all(.update_ms, .busy_update_ms, .kill_ms, .silence_ms, .sync_ms; .p50 > 0) and
    all(.join_ms, .busy[], .memory_bytes; . > 0))' "$results/evaluated.json" ||
  fail "a system or one of its figures is missing"
