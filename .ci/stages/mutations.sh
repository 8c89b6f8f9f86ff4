# Catches checks that no longer notice a mistake: with each mutation of the engine, one must fail.
source .ci/lib/builds.sh

program=.build-mutable/build/release/eval

# The random histories must fail, as tests do, with the mutation $1.
histories_notice() {
  SLOW=1 FAULT=$1 exits_with 1 bounded swift test --skip-build "${mutable[@]}" --filter histories
  grep -aqE 'Test run with [1-9][0-9]* tests? .*failed' "$results/refused" || {
    tail -n 50 "$results/refused"
    fail "the tests with $1 did not finish"
  }
  echo "$1: the histories fail"
}

# One of 200 seeds must fail with the mutation $1: by a violation, a lack of convergence, or a trap.
seeds_notice() {
  local status=0 log=$results/mutation
  bounded "$program" simulate --fault "$1" --seed 0 --seeds 200 >"$log" 2>&1 || status=$?
  grep -aq '^failed: seed' "$log" || fail "200 seeds did not catch $1 (status $status)"
  ((status == 1 || status == 3 || status > 128)) || fail "$1 ended with status $status"
  echo "$1: $(grep -aA 1 -m 1 '^failed: seed' "$log" | cut -c 1-120 | paste -sd ' ')"
}

# Some of $3 runs of its own scenario must break the promise $2 with the mutation $1.
trials_notice() {
  exits_with 1 bounded "$program" "simulate-${1%%-*}s" --fault "$1" --runs "$3"
  echo "$1: $(grep -am 1 "$2: node" "$results/refused" | cut -c 1-120)"
  grep -aq "$2: node" "$results/refused" || fail "the check of $2 did not catch $1"
}

needs readelf binutils
build_mutable
! readelf --dynamic "$program" | grep -i foundation || fail "eval needs Foundation"
for mutation in skip-compaction-check forget-section-end skip-snapshot-check \
  offer-partial-snapshots keep-deleted-key forget-base; do
  histories_notice "$mutation"
done
mapfile -t mutations < <("$program" simulate --list-faults | awk 'NR > 1 { print $1 }')
((${#mutations[@]} >= 10)) || fail "too few mutations are listed"
declare -A promises=(
  [lock-outlasts-pause]=exclusion [lock-forgets-grants]=fencing [lock-drops-on-report]=stability
  [lock-ignores-grace]=stability [lock-waits-for-owner]=progress [lock-stands-in-at-once]=economy
  [message-waits-for-slowest]=delay [message-ignores-congestion]=traffic
)
for mutation in "${mutations[@]}"; do
  if [[ $mutation == lock-* ]]; then
    trials_notice "$mutation" "${promises[$mutation]}" 100
  elif [[ $mutation == message-* ]]; then
    trials_notice "$mutation" "${promises[$mutation]}" 30
  else
    seeds_notice "$mutation"
  fi
done
