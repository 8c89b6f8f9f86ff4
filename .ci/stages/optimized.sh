# Catches what the tests of the engine find only at their full length, which a debug build cuts
# short, or with fresh random histories and packets.
source .ci/lib/builds.sh

build_mutable
tested_slowly "${mutable[@]}"
draw_fresh_seed
SEED=$fresh CASES=1000 tested_slowly "${mutable[@]}" --filter histories
SEED=$fresh CASES=30000 tested_slowly "${mutable[@]}" --filter spoiled
