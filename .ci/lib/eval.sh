# Runs scenarios of the release build of eval.
source .ci/lib/builds.sh

# Runs a scenario, which must count no failure; its figures are in $results/evaluated.json.
evaluated() {
  echo "+ eval $*"
  bounded "$eval_program" "$@" --json "$results/evaluated.json"
}

# Runs a simulated scenario in two processes, which must write the same figures.
same_twice() {
  echo "+ eval $* (twice)"
  local order jobs=() status=0
  for order in 0 1; do
    bounded "$eval_program" "$@" --json "$results/$order.json" >"$results/$order" &
    jobs+=($!)
  done
  for order in 0 1; do
    wait "${jobs[order]}" || { status=$? && cat "$results/$order"; }
  done
  ((status == 0)) || fail "eval $* failed"
  cmp "$results/0.json" "$results/1.json"
}

# Runs each scenario of a simulated cluster twice with the seed $1.
scenarios_repeat() {
  same_twice propagate --nodes 64 --runs 5 --seed "$1"
  same_twice propagate --nodes 64 --runs 5 --seed "$1" --loss 0.25
  same_twice discover --nodes 64 --runs 3 --seed "$1"
  same_twice bootstrap --nodes 64 --runs 2 --seed "$1"
  same_twice detect --nodes 64 --runs 5 --kill both --seed "$1"
  same_twice detect --nodes 64 --runs 2 --victims 60 --seed "$1"
  same_twice partition --nodes 64 --runs 1 --length 30s --seed "$1"
  same_twice load --nodes 32 --duration 2s --seed "$1"
}
