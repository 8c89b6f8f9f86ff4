# Catches faults of the traits for swift-log, swift-metrics and swift-service-lifecycle, each with
# no other trait, and packages that one of them should not bring.
source .ci/lib/pages.sh

# Tests the trait $1 from a user's package. It must bring the packages that follow, and no other.
bridged() {
  local trait=$1 folder=.build-bridges/$1 brought
  # SwiftPM writes what it resolved beside the manifest, so that is a copy.
  rm -rf .build-bridges/package
  copy_package .build-bridges/package
  brought=$(
    bounded swift package --traits "$trait" --package-path .build-bridges/package \
      --scratch-path "$folder-alone" show-dependencies --format flatlist | sort -u | xargs
  )
  [[ $brought == "${*:2}" ]] || fail "$trait brings $brought instead of ${*:2}"

  rm -f Tests/BridgeTests/Package.resolved
  tested swift test --traits "$trait" --disable-xctest --package-path Tests/BridgeTests \
    --scratch-path "$folder"
  ! grep -a ' warning: ' "$results/tests" || fail "the trait $trait has warnings"
  documented "$folder/debug" GrapevineCore GrapevineSharding Grapevine "Grapevine$trait"
  snippets_of_trait "$trait" --scratch-path "$folder"
}

bridged SwiftLog swift-log
bridged SwiftMetrics swift-metrics
bridged ServiceLifecycle \
  swift-async-algorithms swift-collections swift-log swift-service-lifecycle
