# Catches a change that breaks a program from the baseline's manual, or a cluster with the baseline's
# nodes. The stage `traits` compiles the parts of that manual that need a trait.
#
# Reads: engine runtime command Tests/Consumer/ docs/examples/ Tests/GrapevineCoreTests/ Tests/Support/
source .ci/lib/pages.sh
source .ci/lib/baseline.sh

old=$PWD/.build-compatibility/build/debug

its_programs_compile() {
  local package=.build-compatibility/package
  baseline_snippets "$package"
  # A warning breaks no program.
  sed -i 's/as: \.error)/as: .warning)/' "$package/Package.swift"
  compiled "the manual of $baseline" \
    --package-path "$package" --scratch-path .build "${another_package[@]}" --build-tests
}

its_packets_are_read() {
  local page=$PWD/$results/wire-format.md reading=("$debug_tests" --filter 'every documented')
  # That example has a promise, which the baseline never sends.
  sed '/^```vector reply-locks$/,/^```$/d' "$baseline_source/docs/internals/wire-format.md" >"$page"
  WIRE_FORMAT=$page tested_slowly "${reading[@]}"
  # The check must be able to fail: with packets of another version on the page.
  sed -i 's/^67 01 /67 02 /' "$page"
  WIRE_FORMAT=$page tests_fail "${reading[@]}"
}

build_baseline() {
  build_programs "$baseline_source" "${old%/*}" "${consumer_programs[@]}" Writers grapevine
  install -D "$old/grapevine" "$results/commands/old"
  install .build/debug/grapevine "$results/commands/new"
}

needs_lab
once extract_baseline
once build_slow
once build_examples
once build_consumers
once its_programs_compile
once its_packets_are_read
once build_baseline
once build_release
in_real_time

# The old and the new form of the program $1 talk through a pipe.
correspond() { timeout 300 "$old/$1" first | timeout 300 "$consumers/$1" second; }

beside timeout 120 Tests/Scenes/mixed-commands.sh "$results/commands"
beside timeout 300 python3 -B Tests/Scenes/node-upgrade.py "$results"/commands/{old,new}
beside timeout 300 python3 -B Tests/Scenes/lead-upgrade.py "$results"/commands/{old,new}
# Rolling updates: to the example, with a lock store of the program's own, and between cuts.
beside timeout 600 Tests/Scenes/workers.sh "$old/Worker" "$examples/ShardWorker"
beside env LOCKS="$(mktemp -dp "$results")" \
  timeout 600 Tests/Scenes/workers.sh "$old/Worker" "$consumers/Worker"
beside timeout 600 python3 -B Tests/Scenes/fencing.py "$consumers/Fenced" "$old/Fenced"
wait_for_all

# These keep the processors busy.
correspond Correspondent
correspond Sharder
timeout 300 Tests/Scenes/mixed-cluster.sh "$old/Members" "$consumers/Members"
for zones in '' zones; do
  in_own_network timeout 120 bash -c '"$0" old "$2" $3 & sleep 1; "$1" new "$2" $3 && wait $!' \
    "$old/Writers" "$optimized/Writers" "$(mktemp -dp "$results")" "$zones"
done
