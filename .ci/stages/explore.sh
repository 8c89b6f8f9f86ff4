# Catches faults that no seed has found yet, and rare paths that the simulator no longer reaches.
# Fix what it finds, and add the seed to .ci/seeds.
source .ci/lib/eval.sh
source .ci/lib/budget.sh

# Each step has a thousand seeds of its own.
swarms() { bounded "$eval_program" simulate --seed $((seed * 1000)) --seeds 200 --keep-going; }
trials() { evaluated "$@" --seed $((seed * 1000)) --runs 100; }
cases() { SEED=$((seed * 1000)) CASES=$2 tested_slowly "$mutable_tests" --filter "$1"; }
repeats() {
  scenarios_repeat "$seed"
  same_twice simulate --seed "$seed"
}

once build_release
once build_mutable
within_minutes 120 swarms repeats 'cases histories 1000' 'cases spoiled 30000' \
  'trials simulate-locks'{,' --majority',' --islands'} 'trials simulate-'{messages,maps} \
  'trials survey --nodes 64' 'trials survey-services'{,' --bank'}
