# Catches simulations that break a promise, with seeds that never change, and a seed that gives
# another run in another process: Dictionary and Set are seeded anew in each.
#
# Reads: library eval
source .ci/lib/eval.sh

once build_release
scenarios_repeat 1
same_twice simulate --seed 0 --seeds 16
exits_with 2 "$eval_program" simulate --fault never-judge

evaluated idle --duration 1h --loss 0.25
grep -E '"false_down": 0,?$' "$results/evaluated.json" || fail "a live member was declared down"
same_twice locks --runs 5
same_twice simulate-locks --runs 25
same_twice simulate-locks --majority --runs 25
same_twice simulate-locks --islands --runs 25
same_twice simulate-messages --runs 15
same_twice compare losses --nodes 16 --runs 10
same_twice survey --nodes 16 --runs 10
evaluated survey --nodes 48 --runs 100
same_twice survey --bad-days --nodes 16 --runs 30
# Most of a node's neighbors were throttled or far, and a link between zones was broken.
for seed in 20270766 20270117 20270354 94200419; do
  evaluated survey --bad-days --nodes 64 --runs 1 --seed $seed
done
same_twice survey-services --runs 40
for seed in 20270260 20270334; do evaluated survey-services --runs 1 --seed $seed; done
same_twice zones --nodes 24
evaluated shard
