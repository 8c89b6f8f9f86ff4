# The builds that stages share. A stage calls those that it needs, so it can also run alone; a build
# that is up to date takes a second or two.
source .ci/lib/common.sh

# Lets another package use a folder of this one, so that it compiles only its own targets.
another_package=(--disable-build-manifest-caching)

# What `swift test` builds, in .build.
#
# A flag for warnings as errors would make `swift test` compile everything again. So the output is
# searched, and a file that warns is touched: it then warns in the next build, too.
build_debug() {
  built --build-tests --disable-xctest
  grep -aoP '^/[^:]+(?=:.* warning: )' "$results/built" | sort -u >"$results/warned" || true
  [[ -s $results/warned ]] || return 0
  xargs -d '\n' touch <"$results/warned"
  fail "the build has warnings"
}

# The tests that need no socket, thread or real time.
engine_tests='^(GrapevineCore|GrapevineSharding|GrapevineSimulation|Fuzz)Tests\.'

eval_program=.build-static/release/eval
grapevine_program=.build-static/release/grapevine

# The two programs, optimised and with the Swift libraries linked in.
build_release() {
  local product
  for product in eval grapevine; do
    built -c release --product "$product" --static-swift-stdlib -Xswiftc -warnings-as-errors \
      --scratch-path .build-static
  done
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
    let tests = ["GrapevineCoreTests", "GrapevineSimulationTests"]
    let unused = ["fuzz", "FuzzTargets", "grapevine", "NodeProcess", "sealing"]
    package.targets.removeAll { $0.isTest ? !tests.contains($0.name) : unused.contains($0.name) }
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
      "eval", "EvalScenarios", "EvalTests", "grapevine", "GrapevineCommand", "GrapevineCommandLine",
      "GrapevineCoreTests", "GrapevineShardingTests", "GrapevineSimulationTests", "sealing",
      "TidyTests",
    ]
    package.targets.removeAll { unused.contains($0.name) }'
  built --build-tests --disable-xctest "${sanitized[@]}"
}

# Tests that no sanitizer runs, because it multiplies their time: those with networks of their own,
# with many nodes, or with a process for each node.
unsanitized='^GrapevineTests\.(Link|TunnelLink|BrokenLink|NameService|Advertise|FoundAddress|Loss'
unsanitized+='|Size|AddressChange|Exhaustion|Clock|SocketOutage|HardenedService|Load'
unsanitized+='|Kill|Pause)Tests|EncryptionTests/Rotation'

# The folder in which gRPC is compiled. To save minutes, it has no index or debug information.
with_grpc=(
  --scratch-path .build-etcd -debug-info-format none --disable-index-store "${another_package[@]}"
)
