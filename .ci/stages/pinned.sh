# Catches the return of a fault that a seed of the simulator once found, and faults in more of the
# fixed seeds than the stage `seeds` runs.
#
# Reads: library eval .ci/seeds
source .ci/lib/eval.sh

once build_release
evaluated simulate --seed 0 --seeds 56
evaluated simulate-locks --runs 100
evaluated simulate-locks --majority --runs 100
evaluated simulate-messages --runs 50

pinned=$(sed 's/#.*//' .ci/seeds | grep 0x)
for seed in $pinned; do
  evaluated simulate --seed "$seed" >"$results/seed" || fail "$(<"$results/seed")"
done
echo "$(wc -w <<<"$pinned") pinned seeds passed"

# One member stood in for two that were stuck.
evaluated simulate-locks --runs 1 --seed 4200001841
# All members declined a shard, and its owner's work on it was stuck.
evaluated simulate-locks --runs 1 --seed 77568038
# Shards that drained slowly arrived together, and waited for each other to load.
for seed in 77568380 91230270; do evaluated simulate-locks --runs 1 --seed "$seed"; done
# A newcomer that waited for two slow drains passed for idle, and others took its shards.
evaluated simulate-locks --runs 1 --seed 61717136
# A void promise hid one that had become a grant.
evaluated simulate-locks --runs 1 --seed 5100000055

# A node that had resumed ignored the heartbeats of a newcomer.
evaluated simulate-locks --runs 1 --seed 54

# Sixteen handlers were too many for a pool, but too few to begin a limit.
evaluated survey-services --runs 1 --seed 668
# Requests waited for that limit until their handlers had no time left.
evaluated survey-services --runs 1 --seed 3170128581

# Seeds that found faults in stand-ins, in repairs and in congestion control.
for seed in 186 918909 4300000{096,129,243,444,694} 4300001766 4400000{340,426} \
  4500000{017,127,129,149} 4500001266 4064878545 195086049 3170128503; do
  evaluated simulate-messages --runs 1 --seed "$seed" >"$results/seed" || fail "$(<"$results/seed")"
done
