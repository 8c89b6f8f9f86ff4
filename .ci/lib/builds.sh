# The builds that stages share. A stage asks for those that it needs, as in `once build_debug`, so it
# can also run alone.
source .ci/lib/common.sh

# Lets another package use a folder of this one, so that it compiles only its own targets.
another_package=(--disable-build-manifest-caching)

# Builds the tests to the folder $1, with the flags that follow. A warning in our code is an error.
#
# The compiler's flag for that would make `swift test` compile everything again, so the output is
# searched. Files that warned in an earlier build are touched first, so that they warn again.
build_tests() {
  local ours diagnostics
  ours=$(pwd -P | sed 's/[][\.*^$+?(){}|]/\\&/g')
  ours+='/(\.build-[a-z]+/package/)?(Sources|Tests|eval)/[^:[:cntrl:]]+\.swift'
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

# The same with the slow suites. The program is copied, because the next quick build replaces it.
build_slow() {
  SLOW=1 build_tests .build
  install .build/debug/GrapevinePackageTests.xctest "$debug_tests"
}
debug_tests=.build/debug/AllTests.xctest

static=(--static-swift-stdlib -Xswiftc -warnings-as-errors --scratch-path .build-static)
eval_program=.build-static/release/eval
grapevine_program=.build-static/release/grapevine

# The two programs, optimized and with the Swift libraries linked in.
build_release() {
  local product
  for product in eval grapevine; do built -c release --product "$product" "${static[@]}"; done
}

# Builds the programs of Tests/Consumer/Releases that follow against the package in the folder $1,
# to the folder $2.
build_programs() {
  local program flags=(--package-path Tests/Consumer/Releases --scratch-path "$2")
  for program in "${@:3}"; do
    GRAPEVINE=$1 built "${flags[@]}" "${another_package[@]}" --product "$program"
  done
}

# The program $1 of Tests/Consumer/Releases, optimized. It shares the library with `build_release`.
build_optimized() {
  built -c release --package-path Tests/Consumer/Releases --product "$1" "${static[@]}" \
    "${another_package[@]}"
}

# Users' programs on today's library. They are copied, because the baseline's have the same names.
build_consumers() {
  build_programs "$PWD" .build "${consumer_programs[@]}"
  built --package-path Tests/Consumer --scratch-path .build "${another_package[@]}" \
    --product ShardWorker
  install -Dt "$consumers" "${consumer_programs[@]/#/.build/debug/}" .build/debug/ShardWorker
}
consumer_programs=(Worker Members Correspondent Fenced Sharder)
consumers=$PWD/.build/ci/consumers

# Makes a copy of this package in the folder $1, with the Swift $2 at the end of its manifest.
copy_package() {
  local folder
  mkdir -p "$1"
  cat Package.swift - <<<"${2:-}" >"$1/Package.swift"
  for folder in Sources Tests eval docs; do ln -sfn "$PWD/$folder" "$1/$folder"; done
}

# Swift for the end of a manifest, which optimizes the library even in a debug build. Without it,
# busy nodes need more than a core, and miss their deadlines on a busy machine.
optimized_library='
  let busy = ["", "Core", "HandOver", "Hashing", "Maps", "Requests", "Sharding", "Transport"]
    .map { "Grapevine" + $0 }
  for target in package.targets where busy.contains(target.name) {
    target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-O"])]
  }'

# The tests that read the manual. All are quick, so only the stage `test` needs to depend on it.
manual_tests='^TidyTests\.|^EvalTests\.(Baseline|Version)Tests|^GrapevineCoreTests\.VectorTests'
# The tests in virtual time that an optimized build runs at their full length.
engine_tests='^Grapevine(Core|Simulation)Tests\.'
# Those of them whose check is a time limit.
timed_tests='(Attack|Digest)CostTests/'

# eval and those tests, optimized but with assertions. The build has all mutations, but none is
# switched on. To optimize the tests themselves takes longer than to run them.
build_mutable() {
  copy_package .build-mutable/package '
    let kept = ["GrapevineCoreTests", "GrapevineSimulationTests"]
    let unused = ["fuzz", "FuzzTargets", "NodeProcess", "RingProcess", "sealing"]
    package.targets.removeAll { $0.isTest ? !kept.contains($0.name) : unused.contains($0.name) }
    for target in package.targets where target.isTest {
      target.swiftSettings?.append(.unsafeFlags(["-Onone"]))
    }
    for target in package.targets where target.name == "GrapevineCore" {
      target.swiftSettings?.append(.unsafeFlags(["-assert-config", "Debug"]))
    }'
  SLOW=1 built --build-tests --disable-xctest -c release --traits PlantedFaults \
    -Xswiftc -enable-testing -debug-info-format none \
    --package-path .build-mutable/package --scratch-path .build-mutable
}
mutable_tests=.build-mutable/release/GrapevinePackageTests.xctest

# Builds only the test targets $2, and the programs and targets that they need, to .build-$1. The
# flags follow.
build_some_tests() {
  copy_package ".build-$1/package" "
    var kept = Set(\"$2\".split(separator: \" \").map(String.init))"'
    for _ in package.targets {
      for target in package.targets where kept.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { kept.insert(name) }
      }
    }
    package.targets.removeAll { !kept.contains($0.name) }
    package.products.removeAll { !kept.contains($0.name == "grapevine" ? "GrapevineMain" : $0.name) }'
  SLOW=1 build_tests ".build-$1" --package-path ".build-$1/package" "${@:3}"
}

# Tests that no sanitizer runs, because it multiplies their time: those with networks of their own,
# with many nodes, with a process for each node, or with thousands of random events.
unsanitized='^GrapevineTests\.(Link|TunnelLink|BrokenLink|NameService|Advertise|FoundAddress|Loss'
unsanitized+='|Size|AddressChange|Exhaustion|Clock|SocketOutage|HardenedService|Load'
unsanitized+='|Kill|Pause)Tests|EncryptionTests/Rotation|ViewModelTests'

traits=(Encryption SwiftLog SwiftMetrics Tracing ServiceLifecycle Etcd GRPC)
# This build saves minutes without an index and debug information.
lean=(-debug-info-format none --disable-index-store "${another_package[@]}")
integrations=.build-traits/debug
integration_tests=$integrations/IntegrationsPackageTests.xctest

# The tests and programs that need other packages, with all traits.
build_integrations() {
  needs /usr/include/zlib.h zlib1g-dev
  rm -f Tests/Integrations/Package.resolved
  copy_package .build-traits/package "$optimized_library"
  GRAPEVINE=$PWD/.build-traits/package \
    TEST_INDEX=$PWD/.build-traits/$(uname -m)-unknown-linux-gnu/debug/index/store \
    build_tests .build-traits --package-path Tests/Integrations "${lean[@]}"
}
