# Catches errors and warnings in everything that needs no trait: in the debug build with the tests,
# and in the optimised programs.
#
# Reads: library integrations command eval tests
source .ci/lib/builds.sh

# Each build alone leaves a core idle for minutes, so they run side by side.
mkdir -p "$results/release"
results=$results/release once build_release &
release=$!
once build_debug &
status=0
wait $! || status=$?
wait "$release" || status=$?
exit "$status"
