# Catches simulations that break a promise, with seeds that never change; the return of a fault that
# a seed in .ci/seeds once found; and a seed that gives another run in another process, where
# Dictionary and Set have another order.
#
# Reads: engine eval .ci/seeds
source .ci/lib/eval.sh

pinned_seeds_pass() {
  local words scenario seed count=0
  while read -ra words; do
    [[ ${words[0]:-} != eval ]] || { scenario=("${words[@]:1}") && continue; }
    for seed in "${words[@]}"; do
      evaluated "${scenario[@]}" --seed "$seed" >"$results/seed" </dev/null ||
        fail "$(<"$results/seed")"
      count=$((count + 1))
    done
  done < <(sed 's/#.*//' .ci/seeds)
  ((count > 0)) || fail ".ci/seeds is not understood"
  echo "$count pinned seeds passed"
}

once build_release
scenarios_repeat 1
same_twice simulate --seed 0 --seeds 16
exits_with 2 "$eval_program" simulate --fault never-judge

evaluated idle --duration 1h --loss 0.25
grep -E '"false_down": 0,?$' "$results/evaluated.json" || fail "a live member was declared down"
same_twice simulate-locks --runs 16
same_twice simulate-locks --majority --runs 16
same_twice simulate-locks --islands --runs 16
same_twice simulate-messages --runs 10
same_twice simulate-maps --runs 25
same_twice compare losses --nodes 16 --runs 10
same_twice survey --nodes 16 --runs 10
same_twice survey --bad-days --nodes 16 --runs 30
same_twice survey-services --runs 20
same_twice zones --nodes 24
same_twice leases --nodes 24
evaluated shard
pinned_seeds_pass
