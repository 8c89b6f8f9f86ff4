# Catches bytes from the network that trap, hang or allocate too much. Each target runs for half a
# minute, and starts from the inputs in Tests/Fuzz.
#
# Reads: library eval/Trials/ Tests/Fuzz/
source .ci/lib/common.sh

targets=(datagrams frames engine)

# Runs the fuzzer of a target for half a minute; what it finds goes to fuzz-found.
fuzzed() {
  local new=$results/fuzz-new/$1
  rm -rf "$new" "$results/fuzz-found/$1"-*
  mkdir -p "$new" "$results/fuzz-found"
  FUZZ_TARGET=$1 SWIFT_BACKTRACE=enable=no bounded \
    .build-fuzz/release/fuzz -max_total_time=30 -max_len=256 -entropic=0 -timeout=10 \
    -rss_limit_mb=1024 -malloc_limit_mb=64 -artifact_prefix="$results/fuzz-found/$1-" \
    "$new" "Tests/Fuzz/Corpus/$1" "Tests/Fuzz/Crashes/$1"
}

# Comparisons are not traced: the targets make sense of any input, and so run twice as many.
built -c release --product fuzz --traits Fuzzing --sanitize=fuzzer \
  -Xswiftc -sanitize-coverage=edge,inline-8bit-counters,pc-table \
  -Xswiftc -warnings-as-errors --scratch-path .build-fuzz

declare -A jobs
for target in "${targets[@]}"; do
  fuzzed "$target" >"$results/fuzz-$target" 2>&1 &
  jobs[$target]=$!
done
findings=0
for target in "${targets[@]}"; do
  log=$results/fuzz-$target
  if wait "${jobs[$target]}"; then
    grep -aE 'Loaded 1 modules +\([1-9][0-9]* inline 8-bit counters\)' "$log" ||
      fail "fuzz $target is not instrumented"
    grep -aE '[[:space:]]DONE[[:space:]]' "$log" || fail "fuzz $target did not finish"
  else
    findings=1
    grep -aE 'Fatal error|ERROR|SUMMARY|Base64' "$log" || tail -n 50 "$log"
    echo "swift run fuzz $target $results/fuzz-found/$target-*" >&2
  fi
done
((findings == 0)) || fail "a fuzzer found something"
