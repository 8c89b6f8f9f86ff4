// swift-tools-version: 6.2
import PackageDescription

// Tests the trait `GRPC` as a user's package; `.ci/run grpc` runs it.
let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

// CI builds without an index store, but SwiftPM needs one to discover the tests.
let indexed: [SwiftSetting] =
  Context.environment["TEST_INDEX"].map { [.unsafeFlags(["-index-store-path", $0])] } ?? []

let libraries: [Target.Dependency] = [
  .product(name: "Grapevine", package: "Grapevine"),
  .product(name: "GrapevineGRPC", package: "Grapevine"),
  .product(name: "GRPCCore", package: "grpc-swift-2"),
  .product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport"),
  .product(name: "NIOCertificateReloading", package: "swift-nio-extras"),
  .product(name: "X509", package: "swift-certificates"),
]

let package = Package(
  name: "GRPCTests",
  dependencies: [
    .package(name: "Grapevine", path: "../..", traits: ["GRPC"]),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/apple/swift-certificates.git", from: "1.14.0"),
    .package(url: "https://github.com/apple/swift-nio-extras.git", from: "1.30.0"),
    .package(url: "https://github.com/apple/swift-async-algorithms.git", from: "1.0.0"),
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.20.0"),
    .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.30.0"),
  ],
  targets: [
    .executableTarget(
      name: "GRPCMember",
      dependencies: libraries,
      path: "Member",
      swiftSettings: strict
    ),
    .executableTarget(
      name: "GRPCNode",
      dependencies: libraries,
      path: "Node",
      swiftSettings: strict
    ),
    .testTarget(
      name: "GRPCTests",
      dependencies: libraries + [.product(name: "GrapevineTesting", package: "Grapevine")],
      path: "Tests",
      swiftSettings: strict + indexed
    ),
    .testTarget(
      name: "HummingbirdExampleTests",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "GrapevineTesting", package: "Grapevine"),
        .product(name: "Hummingbird", package: "hummingbird"),
        .product(name: "HummingbirdHTTP2", package: "hummingbird"),
        .product(name: "AsyncAlgorithms", package: "swift-async-algorithms"),
        .product(name: "AsyncHTTPClient", package: "async-http-client"),
      ],
      path: "Hummingbird",
      swiftSettings: indexed
    ),
  ],
  swiftLanguageModes: [.v6]
)
