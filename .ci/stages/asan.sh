# Catches invalid memory accesses and leaks, in the transport and under attack. The core and the
# sharding have no unsafe expression, so the saved inputs of the fuzzers are enough for them.
#
# Reads: library integrations Tests/Fuzz Tests/GrapevineHashingTests/ Tests/GrapevineTestingTests/
# Reads: Tests/GrapevineTransportTests/ Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

build_address() {
  build_some_tests address \
    'FuzzTests GrapevineHashingTests GrapevineTests GrapevineTestingTests GrapevineTransportTests' \
    --sanitize=address
}
tests=.build-address/debug/GrapevinePackageTests.xctest

once build_address
in_real_time
# The sanitizer can't see that a live object owns the table of its weak references. A leaked object
# is still reported itself.
echo leak:formWeakReference >"$results/suppressions"
export LSAN_OPTIONS=suppressions=$PWD/$results/suppressions
tested_slowly "$tests" --filter '^(FuzzTests|GrapevineHashingTests)\.'
# Only the core reads lies and known weaknesses. Tests with time limits run one by one.
in_memory='Dialer|FailureReport|Leader|ManyViews|Scope|ShardedService|Starting|Stopping'
in_memory+='|TypedMessage|UnwatchedKeys|View|Zone'
tested_slowly "$tests" --no-parallel \
  --filter "^Grapevine(Transport|Testing)Tests\.|^GrapevineTests\.(Hostile|$in_memory)Tests" \
  --skip "$unsanitized|HostileTests/(Lies|KnownWeaknesses)"
