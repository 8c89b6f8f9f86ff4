# Catches checks that no longer notice a mistake: with each mutation of the engine, one must fail.
#
# Reads: engine eval Tests/GrapevineCoreTests/ Tests/GrapevineSimulationTests/ Tests/Support/
source .ci/lib/builds.sh

program=.build-mutable/release/eval

# The tests that match $2 must fail, as tests do, with the mutation $1.
tests_notice() {
  FAULT=$1 tests_fail "$mutable_tests" --filter "$2"
  echo "$1: $2 fail"
}

# One of the first 200 seeds must fail with the mutation $1: by a violation, a lack of
# convergence, or a trap.
seeds_notice() {
  local status=0 log=$results/mutation
  bounded "$program" simulate --fault "$1" --seed 0 --seeds 200 >"$log" 2>&1 || status=$?
  grep -aq '^failed: seed' "$log" || fail "200 seeds did not catch $1 (status $status)"
  ((status == 1 || status == 3 || status > 128)) || fail "$1 ended with status $status"
  echo "$1: $(grep -aA 1 -m 1 '^failed: seed' "$log" | cut -c 1-120 | paste -sd ' ')"
}

# With the mutation $1, one of the first $2 seeds must break its promise, in the scenario of
# the remaining arguments.
trials_notice() {
  local seed status log=$results/mutation pattern="${promises[$1]}: node"
  for ((seed = 1; seed <= $2; seed++)); do
    status=0
    bounded "$program" "${@:3}" --seed $seed --runs 1 --fault "$1" >"$log" 2>&1 || status=$?
    ((status <= 1)) || fail "$1 ended with status $status"
    if ((status == 1)) && grep -aq "$pattern" "$log"; then
      echo "$1: seed $seed: $(grep -am 1 "$pattern" "$log" | cut -c 1-120)"
      return
    fi
  done
  fail "the check of ${promises[$1]} did not catch $1 in $2 seeds"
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
  [lock-drops-on-report]=stability
  [lock-ignores-grace]=stability [lock-waits-for-owner]=progress [lock-stands-in-at-once]=economy
  [lock-skips-drain]=exclusion [lock-keeps-stale-list]=progress
  [majority-needs-half]=exclusion [majority-lists-nobody]=exclusion
  [majority-forgets-early]=exclusion [majority-trusts-down]=exclusion
  [majority-keeps-claim]=exclusion [majority-skips-stop]=exclusion [majority-never-probes]=progress
  [roster-skips-old-set]=exclusion [roster-trusts-rest]=exclusion
  [message-waits-for-slowest]=delay [message-ignores-congestion]=traffic
  [message-hides-misses]=messages [map-forgets-horizon]=order [map-skips-adoption]=durability
  [service-sheds-slow-calls]=harmlessness [service-never-sheds]=capacity [service-repeats-calls]=once
  [service-denies-timeouts]=honesty [service-outlasts-unload]=unload [service-skips-drain]=moves
  [service-ignores-turns]=order
)
# Random faults rarely give the order of events that shows these, so each has a directed test. The
# other rules of leases without a promise above have theirs in LeaseTests too.
declare -A directed=(
  [lock-forgets-grants]='has held the lock since' [load-never-shares]='share the pushes'
  [majority-votes-at-once]='a new member abstains' [majority-leaver-votes]='a leaving member abstains'
  [lock-ignores-minority]='a minority founds no' [seeds-may-be-silent]='boots while it is cut off'
  [roster-ignores-tie]='first voter of a pair' [roster-drops-epoch]='knew a fast clock'
  [roster-counts-out-late]='count out voters that' [roster-skips-listed]='only a killed voter'
  [roster-skips-new-set]='needs the new voters' [roster-drops-at-once]='only a killed voter'
  [roster-skips-claimants]='only a killed voter' [roster-founds-at-once]='hosts have returned'
  [roster-stays-private]='no second roster' [admit-strangers]=NeighborTests
)

# Some check must notice the mutation $1.
notice() {
  local mutation=$1 results=$results/$1
  mkdir -p "$results"
  if [[ -v directed[$mutation] ]]; then
    tests_notice "$mutation" "${directed[$mutation]}"
  elif [[ $mutation == lock-* || $mutation == roster-* ]]; then
    trials_notice "$mutation" 300 simulate-locks
  elif [[ $mutation == majority-* && -v promises[$mutation] ]]; then
    trials_notice "$mutation" 200 simulate-locks --majority
  elif [[ $mutation == majority-* ]]; then
    tests_notice "$mutation" LeaseTests
  elif [[ $mutation == message-* ]]; then
    trials_notice "$mutation" 30 simulate-messages
  elif [[ $mutation == map-* ]]; then
    trials_notice "$mutation" 200 simulate-maps
  elif [[ $mutation == service-* ]]; then
    trials_notice "$mutation" 200 survey-services
  else
    seeds_notice "$mutation"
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
