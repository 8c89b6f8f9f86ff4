# Catches what the tests of the engine and its simulations find, at their full length. They run in
# virtual time, so a busy machine can't fail them.
#
# Reads: engine eval Tests/GrapevineCoreTests/ Tests/GrapevineSimulationTests/ Tests/Support/
source .ci/lib/builds.sh

once build_mutable
tested_slowly "$mutable_tests" --skip "$timed_tests|$manual_tests"
