# The builds that stages share. A stage asks for those that it needs, as in `once build_debug`, so it
# can also run alone.
source .ci/lib/common.sh

# Lets another package use a folder of this one, so that it compiles only its own targets.
another_package=(--disable-build-manifest-caching)

# Builds to the folder $1, with the flags that follow. A warning in our code is an error.
#
# The compiler's flag for that would make `swift test` compile everything again, so the output is
# searched. Files that warned in an earlier build are touched first, so that they warn again.
build_strictly() {
  local ours diagnostics
  ours=$(pwd -P | sed 's/[][\.*^$+?(){}|]/\\&/g')
  ours+='/(\.build-[a-z]+/package/)?(Sources|Tests|eval)/[^:[:cntrl:]]+\.swift'
  mkdir -p "$1"
  while read -r diagnostics; do
    LC_ALL=C grep -aoE "$ours" "$diagnostics" | xargs -d '\n' touch -c
    : >"$diagnostics"
  done < <(LC_ALL=C grep -rlE --include='*.dia' "$ours" "$1")
  built --scratch-path "$@"
  ! grep -aqE "^$ours:.* warning: " "$results/built" || fail "the build has warnings"
}

build_tests() { build_strictly "$@" --build-tests --disable-xctest; }

# What `swift test` builds.
build_debug() { build_tests .build; }

# The same with the slow suites. The program is copied, because the next quick build replaces it.
build_slow() {
  SLOW=1 build_tests .build
  install .build/debug/GrapevinePackageTests.xctest "$debug_tests"
}
debug_tests=.build/debug/AllTests.xctest

# Makes a copy of this package in the folder $1, with the Swift $2 at the end of its manifest.
copy_package() {
  local folder
  mkdir -p "$1"
  cat Package.swift - <<<"${2:-}" >"$1/Package.swift"
  for folder in Sources Tests eval docs; do ln -sfn "$PWD/$folder" "$1/$folder"; done
}

# Prints Swift for the end of a manifest, which keeps only the given targets and what they need.
keeping() {
  echo "var kept = Set(\"$*\".split(separator: \" \").map(String.init))"'
    for _ in package.targets {
      for target in package.targets where kept.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { kept.insert(name) }
      }
    }
    package.targets.removeAll { !kept.contains($0.name) }
    package.products.removeAll { !kept.contains($0.name == "grapevine" ? "GrapevineMain" : $0.name) }'
}

optimized=$PWD/.build-package/release
eval_program=$optimized/eval
grapevine_program=$optimized/grapevine

# All optimized programs, with encryption and with the Swift libraries linked in. The folder and the
# flags are those of .ci/package, so the scenes run the command that users install.
build_release() {
  local package=.build-package/package file name names=()
  for file in Tests/Consumer/Releases/{flooder,ringWorker,writers,zoned}.swift docs/examples/pod.swift; do
    name=$(basename "$file" .swift)
    names+=("${name^}")
    mkdir -p "$package/Programs/${name^}"
    ln -sft "$package/Programs/${name^}" "$PWD/$file"
  done
  copy_package "$package" "$(keeping GrapevineMain eval sealing)
    for name in \"${names[*]}\".split(separator: \" \")"' {
      package.targets.append(.executableTarget(
        name: String(name), dependencies: ["Grapevine", "GrapevineEncryption"], path: "Programs/\(name)"))
    }'
  build_strictly .build-package --package-path "$package" -c release --traits Encryption \
    --static-swift-stdlib --disable-local-rpath -debug-info-format none
}

# Builds the programs of Tests/Consumer/Releases that follow against the package in the folder $1,
# to the folder $2.
build_programs() {
  local program flags=(--package-path Tests/Consumer/Releases --scratch-path "$2")
  for program in "${@:3}"; do
    GRAPEVINE=$1 built "${flags[@]}" "${another_package[@]}" --product "$program"
  done
}

# Users' programs on today's library. They are copied, because the baseline's have the same names.
build_consumers() {
  build_programs "$PWD" .build "${consumer_programs[@]}"
  install -Dt "$consumers" "${consumer_programs[@]/#/.build/debug/}"
}
consumer_programs=(Worker Members Correspondent Fenced Sharder)
consumers=$PWD/.build/ci/consumers

# Swift for the end of a manifest, which optimizes the library even in a debug build. Without it,
# busy nodes need more than a core, and miss their deadlines on a busy machine.
optimized_library='
  let busy = ["", "Core", "HandOver", "Hashing", "Maps", "Requests", "Sharding", "Transport"]
    .map { "Grapevine" + $0 }
  for target in package.targets where busy.contains(target.name) {
    let flags = ["-O", "-whole-module-optimization", "-num-threads", "2"]
    target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(flags)]
  }'

# The tests that read the manual. The gate runs them, so that no other stage depends on it.
manual_tests='^TidyTests\.|^EvalTests\.(Baseline|Version)Tests|^GrapevineCoreTests\.VectorTests'
# The tests in virtual time that an optimized build runs at their full length.
engine_tests='^Grapevine(Core|Simulation)Tests\.'
# Those of them whose check is a time limit.
timed_tests='(Attack|Digest)CostTests/'

# eval and those tests, optimized but with assertions. The build has all mutations, but none is
# switched on. To optimize the tests, or what no simulation runs, takes longer than it saves.
build_mutable() {
  copy_package .build-mutable/package "$(keeping GrapevineCoreTests GrapevineSimulationTests eval)"'
    let idle = ["Grapevine", "GrapevineCommand", "GrapevineTransport", "eval"]
    for target in package.targets where target.isTest || idle.contains(target.name) {
      target.swiftSettings?.append(.unsafeFlags(["-Onone"]))
    }
    // Each macro costs more in a larger batch.
    for target in package.targets where target.isTest {
      target.swiftSettings?.append(.unsafeFlags(["-no-whole-module-optimization", "-enable-batch-mode"]))
    }
    for target in package.targets where target.name == "GrapevineCore" {
      target.swiftSettings?.append(.unsafeFlags(["-assert-config", "Debug"]))
    }'
  SLOW=1 built --build-tests --disable-xctest -c release --traits PlantedFaults \
    -Xswiftc -enable-testing -debug-info-format none \
    --package-path .build-mutable/package --scratch-path .build-mutable
}
mutable_tests=.build-mutable/release/GrapevinePackageTests.xctest

# Builds the test targets $2 with the sanitizer $1, to .build-$1. The flags follow.
build_sanitized() {
  copy_package ".build-$1/package" "$(keeping "$2")"
  SLOW=1 build_tests ".build-$1" --package-path ".build-$1/package" --sanitize="$1" "${@:3}"
}

build_address() {
  build_sanitized address \
    'FuzzTests GrapevineHashingTests GrapevineTests GrapevineTestingTests GrapevineTransportTests' \
    --traits Encryption
}
address_tests=.build-address/debug/GrapevinePackageTests.xctest

# Tests that no sanitizer runs, because it multiplies their time: those with networks of their own,
# with many nodes, with a process for each node, or with thousands of random events.
unsanitized='^GrapevineTests\.(Link|TunnelLink|BrokenLink|NameService|Advertise|FoundAddress|Loss'
unsanitized+='|Size|AddressChange|Exhaustion|Clock|SocketOutage|HardenedService|Load'
unsanitized+='|Kill|Pause)Tests|EncryptionTests/Rotation|ViewModelTests'

traits=(Encryption SwiftLog SwiftMetrics Tracing ServiceLifecycle Etcd GRPC)
# This build saves minutes without an index and debug information.
lean=(-debug-info-format none --disable-index-store "${another_package[@]}")
integrations=.build-traits/debug
test_index=$PWD/.build-traits/$(uname -m)-unknown-linux-gnu/debug/index/store
integration_tests=$integrations/IntegrationsPackageTests.xctest

# The tests and programs that need other packages, with all traits.
build_integrations() {
  needs /usr/include/zlib.h zlib1g-dev
  rm -f Tests/Integrations/Package.resolved
  copy_package .build-traits/package "$optimized_library"
  GRAPEVINE=$PWD/.build-traits/package TEST_INDEX=$test_index \
    build_tests .build-traits --package-path Tests/Integrations "${lean[@]}"
}

# Makes .build-traits/$1, a copy of the example package docs/$1 with all traits. So it shares what
# `build_integrations` has compiled.
copy_example() {
  local folder=.build-traits/$1 all part
  printf -v all '"%s", ' "${traits[@]}"
  mkdir -p "$folder"
  rm -f "$folder/Package.resolved"
  for part in "docs/$1"/*/; do ln -sft "$folder" "$PWD/${part%/}"; done
  sed "s|\"../..\", traits: \[.*\]|\"../package\", traits: [$all]|" "docs/$1/Package.swift" \
    >"$folder/Package.swift"
}
