# The builds that stages share. A stage calls those that it needs, so it can also run alone; a build
# that is up to date takes a second or two.
source .ci/lib/common.sh

# Lets another package use a folder of this one, so that it compiles only its own targets.
another_package=(--disable-build-manifest-caching)

# Builds the tests to the folder $1, with the flags that follow. A warning in our code is an error.
#
# The compiler's flag for that would make `swift test` compile everything again, so the output is
# searched. Files that warned in an earlier build are touched first, so that they warn again.
build_tests() {
  local ours="$PWD/(Sources|Tests|eval)/[^:[:cntrl:]]+\.swift" diagnostics
  mkdir -p "$1"
  while read -r diagnostics; do
    LC_ALL=C grep -aoE "$ours" "$diagnostics" | xargs -d '\n' touch -c
    : >"$diagnostics"
  done < <(LC_ALL=C grep -rlE --include='*.dia' "$ours" "$1")
  built --build-tests --disable-xctest --scratch-path "$@"
  ! grep -aqE "^$ours:.* warning: " "$results/built" || fail "the build has warnings"
}

# What `swift test` builds.
build_debug() { build_tests .build; }

# The tests that need no socket, thread or real time.
engine_tests='^(GrapevineCore|GrapevineHandOver|GrapevineSharding|GrapevineSimulation|Fuzz)Tests\.'
# Those of them whose check is a time limit.
timed_tests='CostTests/'

static=(--static-swift-stdlib -Xswiftc -warnings-as-errors --scratch-path .build-static)
eval_program=.build-static/release/eval
grapevine_program=.build-static/release/grapevine

# The two programs, optimised and with the Swift libraries linked in.
build_release() {
  local product
  for product in eval grapevine; do built -c release --product "$product" "${static[@]}"; done
}

# Makes a copy of this package in the folder $1, with the Swift $2 at the end of its manifest.
copy_package() {
  local folder
  mkdir -p "$1"
  cat Package.swift - <<<"${2:-}" >"$1/Package.swift"
  for folder in Sources Tests eval docs; do ln -sfn "$PWD/$folder" "$1/$folder"; done
}

mutable=(
  -c release --traits PlantedFaults -Xswiftc -enable-testing
  --package-path .build-mutable/package --scratch-path .build-mutable/build
)

# eval and the tests of the engine, optimised. The build has all mutations, but none is switched on.
# To optimise the tests themselves takes longer than to run them.
build_mutable() {
  copy_package .build-mutable/package '
    let kept = ["GrapevineCoreTests", "GrapevineSimulationTests"]
    let unused = ["fuzz", "FuzzTargets", "GrapevineMain", "NodeProcess", "RingProcess", "sealing"]
    package.targets.removeAll { $0.isTest ? !kept.contains($0.name) : unused.contains($0.name) }
    for target in package.targets where target.isTest {
      target.swiftSettings?.append(.unsafeFlags(["-Onone"]))
    }'
  built --build-tests --disable-xctest "${mutable[@]}"
}

# The tests of real nodes with the sanitizer $1; `sanitized` then has the flags for `swift test`.
build_sanitized() {
  sanitized=(--sanitize="$1" --package-path ".build-$1/package" --scratch-path ".build-$1/build")
  copy_package ".build-$1/package" '
    let unused = [
      "eval", "EvalScenarios", "EvalTests", "GrapevineMain", "GrapevineCommand", "GrapevineCommandLine",
      "GrapevineCommandTests", "GrapevineCoreTests", "GrapevineHandOverTests",
      "GrapevineShardingTests", "GrapevineSimulationTests", "GrapevineTrials", "RingProcess",
      "sealing", "TidyTests",
    ]
    package.targets.removeAll { unused.contains($0.name) }'
  built --build-tests --disable-xctest "${sanitized[@]}"
}

# Tests that no sanitizer runs, because it multiplies their time: those with networks of their own,
# with many nodes, or with a process for each node.
unsanitized='^GrapevineTests\.(Link|TunnelLink|BrokenLink|NameService|Advertise|FoundAddress|Loss'
unsanitized+='|Size|AddressChange|Exhaustion|Clock|SocketOutage|HardenedService|Load'
unsanitized+='|Kill|Pause)Tests|EncryptionTests/Rotation'

# The build with gRPC, in .build-etcd, saves minutes without an index and debug information.
lean=(-debug-info-format none --disable-index-store "${another_package[@]}")
