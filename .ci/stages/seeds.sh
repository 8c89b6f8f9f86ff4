# Catches simulations that break a promise, with seeds that never change, and a seed that gives
# another run in another process: Dictionary and Set are seeded anew in each.
source .ci/lib/eval.sh

build_release
scenarios_repeat 1
same_twice simulate --seed 0 --seeds 56
pinned=$(sed 's/#.*//' .ci/seeds | grep 0x)
for seed in $pinned; do
  evaluated simulate --seed "$seed" >"$results/seed" || fail "$(<"$results/seed")"
done
echo "$(wc -w <<<"$pinned") pinned seeds passed"
exits_with 2 "$eval_program" simulate --fault never-judge

evaluated idle --duration 1h --loss 0.25
grep -E '"false_down": 0,?$' "$results/evaluated.json" || fail "a live member was declared down"
evaluated compare-detection --runs 2
same_twice locks --runs 20
same_twice simulate-locks --runs 100
# One member stood in for two that were stuck.
evaluated simulate-locks --runs 1 --seed 4200001841
# A void promise hid one that had become a grant.
evaluated simulate-locks --runs 1 --seed 5100000055
same_twice simulate-messages --runs 50
# Seeds that found faults in stand-ins, in repairs and in congestion control.
for seed in 918909 4300000{096,129,243,444,694} 4300001766 4400000{340,426} 4500000{017,127,129,149} 4500001266; do
  evaluated simulate-messages --runs 1 --seed "$seed" >"$results/seed" || fail "$(<"$results/seed")"
done
same_twice compare losses --nodes 16 --runs 10
evaluated shard
