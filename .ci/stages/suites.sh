# Catches errors and warnings in the tests that the README's test command doesn't compile, and what
# the shorter simulations among them find. Those also compare eval with the manual.
#
# Reads: manual engine runtime integrations command eval tests
source .ci/lib/builds.sh

once build_slow
tested "$debug_tests" --testing-library swift-testing --quiet --filter '^(GrapevineSimulation|Eval)Tests\.'
