# Catches an operation that takes over 2 % more instructions or allocations than
# eval/thresholds.json allows.
#
# Reads: engine runtime command eval thresholds
source .ci/lib/eval.sh

# The check of the benchmark $1 must fail, and name it, where its threshold of $2 is 5 % lower.
exceeds_lowered() {
  local copy=$results/lowered.json allowed lowered
  allowed=$(sed -nE "s/.*\"$1\": \{.*\"$2\": ([0-9.]+).*/\1/p" eval/thresholds.json)
  [[ $allowed == *[1-9]* ]] || fail "$1 has no threshold of $2 that can be lowered"
  lowered=$(awk -v allowed="$allowed" 'BEGIN { printf "%.6f", allowed * 0.95 }')
  sed -E "/\"$1\":/s/(\"$2\": )[0-9.]+/\1$lowered/" eval/thresholds.json >"$copy"
  exits_with 1 "$eval_program" bench --only "$1" --check "$copy"
  grep -q "^  $1: .* $2, more " "$results/refused" ||
    fail "the failed check of $1 does not name its $2"
  echo "$1 is found to take more $2 than a threshold of $lowered"
}

needs valgrind valgrind
once build_release
evaluated bench --check eval/thresholds.json
exceeds_lowered shard.key instructions
exceeds_lowered engine.set allocations
