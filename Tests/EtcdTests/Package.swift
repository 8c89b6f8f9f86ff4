// swift-tools-version: 6.2
import PackageDescription

// Tests the trait `Etcd` against real etcd servers; `.ci/run etcd` runs it.
let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

// CI builds without an index store, but SwiftPM needs one to discover the tests.
let indexed: [SwiftSetting] =
  Context.environment["TEST_INDEX"].map { [.unsafeFlags(["-index-store-path", $0])] } ?? []

let libraries: [Target.Dependency] = ["Grapevine", "GrapevineEtcd"].map {
  .product(name: $0, package: "Grapevine")
}

let package = Package(
  name: "EtcdTests",
  dependencies: [.package(name: "Grapevine", path: "../..", traits: ["Etcd"])],
  targets: [
    .executableTarget(
      name: "Worker",
      dependencies: libraries,
      path: "Worker",
      swiftSettings: strict
    ),
    .testTarget(
      name: "EtcdTests",
      dependencies: libraries,
      path: "Tests",
      swiftSettings: strict + indexed
    ),
  ],
  swiftLanguageModes: [.v6]
)
