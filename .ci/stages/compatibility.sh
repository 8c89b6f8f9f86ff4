# Catches a change that breaks an earlier release's programs, or a cluster with its nodes. The
# releases are those in the table of CHANGELOG.md.
source .ci/lib/pages.sh
source .ci/lib/interface.sh

home=$PWD/.build-compatibility

# Builds the programs of Tests/Consumer/Releases that follow against the package in the folder $1,
# to the folder $2.
build_programs() {
  local program flags=(--package-path Tests/Consumer/Releases --scratch-path "$2")
  for program in "${@:3}"; do
    GRAPEVINE=$1 built "${flags[@]}" "${another_package[@]}" --product "$program"
  done
}

# All Swift that the release's documentation shows must compile; it may use deprecated names.
its_programs_compile() {
  local package=.build-compatibility/package
  "$source/.ci/snippets" "$PWD/$package" | tail -n 1
  sed -i 's/as: \.error)/as: .warning)/' "$package/Package.swift"
  compiled "the documentation of $version" \
    --package-path "$package" --scratch-path .build "${another_package[@]}" --build-tests
}

its_packets_are_read() {
  local reading=(swift test --skip-build --disable-xctest --filter 'every documented')
  local page=$source/docs/internals/wire-format.md
  # Older releases have all pages in one folder.
  [[ -e $page ]] || page=$source/docs/wire-format.md
  build_debug
  WIRE_FORMAT=$page tested "${reading[@]}"
  # The check must be able to fail: with packets of another version on the page.
  sed 's/^67 01 /67 02 /' "$page" >"$results/wire-format.md"
  WIRE_FORMAT=$PWD/$results/wire-format.md exits_with 1 bounded "${reading[@]}"
  grep -aqE 'Test run with [1-9][0-9]* tests? .*failed' "$results/refused" ||
    fail "nobody notices that a packet of $version can't be read"
}

its_nodes_work_with_ours() {
  # A rolling update to the example, and one with a lock store of the program's own.
  timeout 600 Tests/Consumer/workers.sh "$old/Worker" .build/debug/ShardWorker
  LOCKS=$(mktemp -dp "$results") \
    timeout 600 Tests/Consumer/workers.sh "$old/Worker" .build/debug/Worker
  timeout 300 Tests/Consumer/mixed-cluster.sh "$old/Members" .build/debug/Members
  in_own_network timeout 120 bash -c '"$0" old seed & sleep 1; "$1" new && wait $!' \
    "$old/Writers" "$PWD/.build/debug/Writers"
  if [[ $version == 0.1.0 ]]; then
    # It has no messages, but must forward them.
    build_programs "$source" "$home/$version/build" Bystanders
    timeout 300 "$old/Bystanders" | timeout 300 .build/debug/Messengers
  else
    build_programs "$source" "$home/$version/build" Correspondent Fenced
    timeout 600 Tests/Consumer/fencing.sh .build/debug/Fenced "$old/Fenced"
    timeout 300 "$old/Correspondent" first | timeout 300 .build/debug/Correspondent second
  fi
}

needs_namespaces
mapfile -t releases < <(sed -nE 's/^\| ([0-9][^ ]*) \| `?([^ `]*).*/\1 \2/p' CHANGELOG.md)
((${#releases[@]} >= 2)) || fail "the table of releases in CHANGELOG.md is not understood"
build_programs "$PWD" .build Worker Members Writers Messengers Correspondent Fenced
built --package-path Tests/Consumer --scratch-path .build "${another_package[@]}" \
  --product ShardWorker

for release in "${releases[@]}"; do
  read -r version commit <<<"$release"
  echo "--- $version"
  source=$home/$version/source old=$home/$version/build/debug
  git cat-file -e "$commit^{commit}" || fail "$commit is missing: run git fetch --unshallow"
  mkdir -p "$source"
  git archive "$commit" | tar -x -C "$source"
  build_programs "$source" "$home/$version/build" Worker Members Writers
  same_interface "$old"
  its_nodes_work_with_ours
  its_programs_compile
  its_packets_are_read
done
