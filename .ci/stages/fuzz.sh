# Catches bytes from the network that trap, hang or allocate too much. Each target starts from the
# inputs in Tests/Fuzz.
source .ci/lib/budget.sh

# Runs the fuzzer of the target $1 for a minute; what it finds goes to fuzz-found.
fuzzed() {
  local new=$results/fuzz-new/$1 log=$results/fuzz-$1
  mkdir -p "$new" "$results/fuzz-found"
  FUZZ_TARGET=$1 SWIFT_BACKTRACE=enable=no bounded \
    .build-fuzz/release/fuzz -max_total_time=60 -max_len=256 -entropic=0 -timeout=10 \
    -rss_limit_mb=1024 -malloc_limit_mb=64 -artifact_prefix="$results/fuzz-found/$1-" \
    "$new" "Tests/Fuzz/Corpus/$1" "Tests/Fuzz/Crashes/$1" >"$log" 2>&1 || {
    grep -aE 'Fatal error|ERROR|SUMMARY|Base64' "$log" || tail -n 50 "$log"
    fail "swift run fuzz $1 $results/fuzz-found/$1-*"
  }
  grep -aE 'Loaded 1 modules +\([1-9][0-9]* inline 8-bit counters\)' "$log" ||
    fail "fuzz $1 is not instrumented"
  grep -aE '[[:space:]]DONE[[:space:]]' "$log" || fail "fuzz $1 did not finish"
}

# Comparisons are not traced: the targets make sense of any input, and so run twice as many.
built -c release --product fuzz --traits Fuzzing --sanitize=fuzzer \
  -Xswiftc -sanitize-coverage=edge,inline-8bit-counters,pc-table \
  -Xswiftc -warnings-as-errors --scratch-path .build-fuzz

rm -rf "$results"/fuzz-{new,found}
within_minutes 30 'fuzzed '{datagrams,frames,engine}
