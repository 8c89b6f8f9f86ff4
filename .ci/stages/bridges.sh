# Catches faults of the traits for swift-log, swift-metrics and swift-service-lifecycle, each with
# no other trait, and packages that one of them should not bring.
source .ci/lib/pages.sh

# Tests the trait $1 from a user's package. It must bring the packages that follow, and no other.
bridged() {
  local trait=$1 folder=.build-bridges/$1 flags=(--traits "$1" --package-path Tests/BridgeTests)
  local brought
  # SwiftPM writes what it resolved beside the manifest, so that is a copy.
  rm -rf .build-bridges/package
  copy_package .build-bridges/package
  brought=$(
    bounded swift package --traits "$trait" --package-path .build-bridges/package \
      --scratch-path "$folder-alone" show-dependencies --format flatlist | sort -u | xargs
  )
  [[ $brought == "${*:2}" ]] || fail "$trait brings $brought instead of ${*:2}"

  rm -f Tests/BridgeTests/Package.resolved
  build_tests "$folder" "${flags[@]}"
  tested swift test --skip-build --disable-xctest --scratch-path "$folder" "${flags[@]}"
  documented "$folder/debug" GrapevineCore GrapevineSharding Grapevine "Grapevine$trait"
  snippets_of_trait "$trait" --scratch-path "$folder"
}

bridged SwiftLog swift-log
bridged SwiftMetrics swift-metrics
bridged ServiceLifecycle \
  swift-async-algorithms swift-collections swift-log swift-service-lifecycle
