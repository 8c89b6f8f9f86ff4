# Catches what the long tests of the engine find, at their full length and with fresh random
# histories and packets. They run in virtual time, so a busy machine can't fail them.
#
# Reads: library eval Tests/GrapevineCoreTests/ Tests/GrapevineSimulationTests/ Tests/Support/
source .ci/lib/builds.sh

once build_mutable
tested_slowly "$mutable_tests" --skip "$timed_tests|$manual_tests"
draw_fresh_seed
SEED=$fresh CASES=1000 tested_slowly "$mutable_tests" --filter histories
SEED=$fresh CASES=30000 tested_slowly "$mutable_tests" --filter spoiled
