# Catches faults that no seed has found yet, and rare paths that the simulator no longer reaches.
# Fix what it finds, and add the seed to .ci/seeds.
#
#   SEEDS=10000 .ci/run explore
#
# Reads: library eval
source .ci/lib/eval.sh

once build_release
draw_fresh_seed
scenarios_repeat "$fresh"
same_twice simulate --seed "$(git rev-parse HEAD)"
seeds=${SEEDS:-500}
patience=$((1800 + 2 * seeds)) bounded "$eval_program" simulate --seed "$fresh" --seeds "$seeds" \
  --keep-going
patience=$((1800 + seeds)) evaluated simulate-locks --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated simulate-locks --majority --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated simulate-locks --islands --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated simulate-messages --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated simulate-maps --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated survey --nodes 64 --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated survey-services --seed "$fresh" --runs "$seeds"
patience=$((1800 + seeds)) evaluated survey-services --bank --seed "$fresh" --runs "$seeds"
