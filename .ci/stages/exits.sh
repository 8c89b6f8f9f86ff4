# Catches a killed process that is no longer known about as soon as in Erlang, and a slow successor
# of its leadership.
source .ci/lib/eval.sh

needs erl erlang-base
needs jq jq
build_release
evaluated exits
jq -e '.kill_ms.p50 <= .erlang_ms.p50 + 30 and .leader_ms.p50 <= 100' "$results/evaluated.json" ||
  fail "a kill takes 30 ms longer than in Erlang, or the next leader over 100 ms"
