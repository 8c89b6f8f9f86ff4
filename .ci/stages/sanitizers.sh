# Catches data races, invalid memory accesses and leaks, in nodes, in the transport and under attack.
# The core and the sharding have no unsafe expression, so the fuzzers' saved inputs suffice for them.
#
# Reads: runtime Sources/GrapevineHashing/ Tests/Fuzz Tests/GrapevineHashingTests/ Tests/GrapevineTestingTests/
# Reads: Tests/GrapevineTransportTests/ Tests/GrapevineTests/ Tests/Support/
source .ci/lib/builds.sh

build_thread() { build_sanitized thread 'GrapevineTests GrapevineTransportTests'; }

needs_namespaces
needs nft nftables
needs conntrack conntrack
needs socat socat
needs promtool prometheus
once build_address
once build_thread
in_real_time

# The sanitizer can't see that a live object owns the table of its weak references. A leaked object
# is still reported itself.
echo leak:formWeakReference >"$results/suppressions"
export LSAN_OPTIONS=suppressions=$PWD/$results/suppressions
tested_slowly "$address_tests" --filter '^(FuzzTests|GrapevineHashingTests)\.'
# Only the core reads lies and known weaknesses. Tests with time limits run one by one.
in_memory='Dialer|FailureReport|Leader|ManyViews|Scope|ShardedService|Starting|Stopping'
in_memory+='|TypedMessage|UnwatchedKeys|View|Zone'
tested_slowly "$address_tests" --no-parallel \
  --filter "^Grapevine(Transport|Testing)Tests\.|^GrapevineTests\.(Hostile|$in_memory)Tests" \
  --skip "$unsanitized|HostileTests/(Lies|KnownWeaknesses)"

unset LSAN_OPTIONS
tested_slowly .build-thread/debug/GrapevinePackageTests.xctest --no-parallel \
  --skip "$unsanitized|HostileTests"
