# Catches checks that no longer notice a mistake: with each mutation of the engine, one must fail.
source .ci/lib/builds.sh

program=.build-mutable/release/eval

# The tests that match $2 must fail, as tests do, with the mutation $1.
tests_notice() {
  FAULT=$1 tests_fail "$mutable_tests" --filter "$2"
  echo "$1: $2 fail"
}

# One of the 200 seeds from $2 on must fail with the mutation $1: by a violation, a lack of
# convergence, or a trap.
seeds_notice() {
  local status=0 log=$results/mutation
  bounded "$program" simulate --fault "$1" --seed "$2" --seeds 200 >"$log" 2>&1 || status=$?
  grep -aq '^failed: seed' "$log" || fail "200 seeds did not catch $1 (status $status)"
  ((status == 1 || status == 3 || status > 128)) || fail "$1 ended with status $status"
  echo "$1: $(grep -aA 1 -m 1 '^failed: seed' "$log" | cut -c 1-120 | paste -sd ' ')"
}

# Some run of the scenario in the remaining arguments must break the promise $2 with the mutation $1.
trials_notice() {
  exits_with 1 bounded "$program" "${@:3}" --fault "$1"
  echo "$1: $(grep -am 1 "$2: node" "$results/refused" | cut -c 1-120)"
  grep -aq "$2: node" "$results/refused" || fail "the check of $2 did not catch $1"
}

needs readelf binutils
once build_mutable
! readelf --dynamic "$program" | grep -i foundation || fail "eval needs Foundation"
for mutation in skip-compaction-check forget-section-end skip-snapshot-check \
  offer-partial-snapshots keep-deleted-key forget-base; do
  tests_notice "$mutation" histories
done
mapfile -t mutations < <("$program" simulate --list-faults | awk 'NR > 1 { print $1 }')
((${#mutations[@]} >= 10)) || fail "too few mutations are listed"
declare -A promises=(
  [lock-outlasts-pause]=exclusion [lock-forgets-grants]=fencing [lock-drops-on-report]=stability
  [lock-ignores-grace]=stability [lock-waits-for-owner]=progress [lock-stands-in-at-once]=economy
  [lock-ignores-minority]=stability [lock-skips-drain]=exclusion [lock-keeps-stale-list]=progress
  [majority-votes-at-once]=exclusion [majority-leaver-votes]=exclusion
  [majority-needs-half]=exclusion [majority-lists-nobody]=exclusion
  [majority-forgets-early]=exclusion [majority-trusts-down]=exclusion
  [majority-keeps-claim]=exclusion [majority-skips-stop]=exclusion [majority-never-probes]=progress
  [message-waits-for-slowest]=delay [message-ignores-congestion]=traffic
)

# Some check must notice the mutation $1.
notice() {
  local mutation=$1 results=$results/$1
  mkdir -p "$results"
  if [[ $mutation == lock-forgets-grants ]]; then
    # Only one seed in several hundred shows this fault: search again if the trial changes.
    trials_notice "$mutation" "${promises[$mutation]}" simulate-locks --seed 255 --runs 1
  elif [[ $mutation == lock-* ]]; then
    trials_notice "$mutation" "${promises[$mutation]}" simulate-locks --runs 100
  elif [[ $mutation == majority-* && -v promises[$mutation] ]]; then
    trials_notice "$mutation" "${promises[$mutation]}" simulate-locks --majority --runs 200
  elif [[ $mutation == majority-* ]]; then
    # Random faults rarely give the order of events that these rules are for.
    tests_notice "$mutation" LeaseTests
  elif [[ $mutation == message-* ]]; then
    trials_notice "$mutation" "${promises[$mutation]}" simulate-messages --runs 30
  elif [[ $mutation == load-never-shares ]]; then
    # Few seeds have enough writes to exceed the budget without sharing.
    seeds_notice "$mutation" 540
  else
    seeds_notice "$mutation" 0
  fi
}

# Checks the mutations that no other worker has taken; a trial uses only one processor.
work() {
  for mutation in "${mutations[@]}"; do
    mkdir "$RUN/mutation $mutation" 2>/dev/null || continue
    notice "$mutation"
  done
}

workers=()
for _ in $(seq "$(nproc)"); do
  work &
  workers+=($!)
done
status=0
for worker in "${workers[@]}"; do wait "$worker" || status=1; done
exit $status
