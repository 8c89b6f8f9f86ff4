# Catches what the long tests of the engine find, with the assertions of a debug build. They run in
# virtual time, so a busy machine can't fail them.
source .ci/lib/builds.sh

build_debug
tested_slowly --filter "$engine_tests" --skip "$timed_tests"
