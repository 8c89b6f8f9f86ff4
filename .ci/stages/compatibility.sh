# Catches a change that breaks an earlier release's programs, or a cluster with its nodes. The
# releases are those in the table of CHANGELOG.md.
#
# Reads: releases library Tests/Consumer/ docs/examples/ Tests/GrapevineCoreTests/ Tests/Support/
# Reads: .ci/breakages
source .ci/lib/pages.sh
source .ci/lib/releases.sh
source .ci/lib/interface.sh

home=$PWD/.build-compatibility

# All Swift that the release's documentation shows must compile; it may use deprecated names.
its_programs_compile() {
  local package=.build-compatibility/package
  "$source/.ci/snippets" "$PWD/$package" | tail -n 1
  sed -i 's/as: \.error)/as: .warning)/' "$package/Package.swift"
  compiled "the documentation of $version" \
    --package-path "$package" --scratch-path .build "${another_package[@]}" --build-tests
}

its_packets_are_read() {
  local page=$source/docs/internals/wire-format.md reading=("$debug_tests" --filter 'every documented')
  # Older releases have all pages in one folder.
  [[ -e $page ]] || page=$source/docs/wire-format.md
  WIRE_FORMAT=$page tested_slowly "${reading[@]}"
  # The check must be able to fail: with packets of another version on the page.
  sed 's/^67 01 /67 02 /' "$page" >"$results/wire-format.md"
  WIRE_FORMAT=$PWD/$results/wire-format.md tests_fail "${reading[@]}"
}

# Builds the release's programs, and checks all that needs no running node.
build_and_compare() {
  local messaging=(Correspondent Fenced)
  [[ $version != 0.1.0 ]] || messaging=(Bystanders)
  [[ $version == 0.[123].0 ]] || messaging+=(Sharder)
  git cat-file -e "$commit^{commit}" || fail "$commit is missing: run git fetch --unshallow"
  mkdir -p "$source"
  git archive "$commit" | tar -x -C "$source"
  echo "$optimized_library" >>"$source/Package.swift"
  build_programs "$source" "$home/$version/build" Worker Members Writers "${messaging[@]}"
  same_interface "$old"
  its_programs_compile
  its_packets_are_read
}

its_nodes_work_with_ours() {
  # A rolling update to the example, and one with a lock store of the program's own.
  timeout 600 Tests/Scenes/workers.sh "$old/Worker" "$consumers/ShardWorker"
  LOCKS=$(mktemp -dp "$results") \
    timeout 600 Tests/Scenes/workers.sh "$old/Worker" "$consumers/Worker"
  timeout 300 Tests/Scenes/mixed-cluster.sh "$old/Members" "$consumers/Members"
  for zones in '' zones; do
    in_own_network timeout 120 bash -c '"$0" old "$2" seed & sleep 1; "$1" new "$2" $3 && wait $!' \
      "$old/Writers" .build-static/release/Writers "$(mktemp -dp "$results")" "$zones"
  done
  if [[ $version == 0.1.0 ]]; then
    # It has no messages, but must forward them.
    timeout 300 "$old/Bystanders" | timeout 300 "$consumers/Messengers"
  else
    timeout 600 python3 -B Tests/Scenes/fencing.py "$consumers/Fenced" "$old/Fenced"
    timeout 300 "$old/Correspondent" first | timeout 300 "$consumers/Correspondent" second
  fi
  [[ $version == 0.[123].0 ]] ||
    timeout 120 "$old/Sharder" first | timeout 120 "$consumers/Sharder" second
}

# Runs a command for each release.
for_each_release() {
  local release version commit source old
  for release in "${releases[@]}"; do
    read -r version commit <<<"$release"
    echo "--- $version"
    source=$home/$version/source old=$home/$version/build/debug
    "$1"
  done
}

needs_lab
mapfile -t releases < <(list_releases)
((${#releases[@]} >= 2)) || fail "the table of releases in CHANGELOG.md is not understood"
once build_slow
once build_consumers
once build_release
once build_optimized Writers
once for_each_release build_and_compare
in_real_time
for_each_release its_nodes_work_with_ours
