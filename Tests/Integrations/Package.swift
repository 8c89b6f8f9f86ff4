// swift-tools-version: 6.2
import PackageDescription

// Uses all traits as a user's package would. It is one package, so that the stages `bridges`,
// `etcd`, `grpc` and `services` share one build.
let traits: Set<Package.Dependency.Trait> = [
  "Encryption", "SwiftLog", "SwiftMetrics", "Tracing", "ServiceLifecycle", "Etcd", "GRPC",
]

let etcd: [Target.Dependency] = products(of: "Grapevine", "Grapevine", "GrapevineEtcd")
let grpc: [Target.Dependency] =
  products(of: "Grapevine", "Grapevine", "GrapevineGRPC")
  + products(of: "grpc-swift-2", "GRPCCore")
  + products(of: "grpc-swift-nio-transport", "GRPCNIOTransportHTTP2Posix")
  + products(of: "swift-nio-extras", "NIOCertificateReloading")
  + products(of: "swift-certificates", "X509")
let lifecycle: [Target.Dependency] =
  products(of: "Grapevine", "GrapevineServiceLifecycle")
  + products(of: "swift-log", "Logging")
  + products(of: "swift-service-lifecycle", "ServiceLifecycle", "UnixSignals")
let bridges: [Target.Dependency] =
  products(of: "Grapevine", "GrapevineSwiftLog", "GrapevineSwiftMetrics")
  + products(of: "swift-log", "InMemoryLogging")
  + products(of: "swift-metrics", "MetricsTestKit")
  + products(of: "swift-service-lifecycle", "ServiceLifecycleTestKit")
let tracing: [Target.Dependency] =
  products(of: "Grapevine", "Grapevine", "GrapevineTracing")
  + products(of: "swift-distributed-tracing", "InMemoryTracing", "Tracing")
let hummingbird: [Target.Dependency] =
  products(of: "Grapevine", "Grapevine", "GrapevineTesting")
  + products(of: "hummingbird", "Hummingbird", "HummingbirdHTTP2")
  + products(of: "swift-async-algorithms", "AsyncAlgorithms")
  + products(of: "async-http-client", "AsyncHTTPClient")

let strict: [Target] = [
  .testTarget(name: "BridgeTests", dependencies: bridges + lifecycle + tracing, path: "Bridges"),
  .executableTarget(name: "TracedNode", dependencies: tracing, path: "TracedNode"),
  .testTarget(name: "EtcdTests", dependencies: etcd, path: "Etcd/Tests"),
  .executableTarget(name: "Worker", dependencies: etcd, path: "Etcd/Worker"),
  .testTarget(
    name: "GRPCTests",
    dependencies: grpc + products(of: "Grapevine", "GrapevineTesting"),
    path: "GRPC/Tests"
  ),
  .executableTarget(name: "GRPCMember", dependencies: grpc, path: "GRPC/Member"),
  .executableTarget(name: "GRPCNode", dependencies: grpc, path: "GRPC/Node"),
]
for target in strict {
  target.swiftSettings = ["ExistentialAny", "InternalImportsByDefault", "MemberImportVisibility"]
    .map { .enableUpcomingFeature($0) }
}

let package = Package(
  name: "Integrations",
  dependencies: [
    .package(name: "Grapevine", path: Context.environment["GRAPEVINE"] ?? "../..", traits: traits),
    .package(url: "https://github.com/apple/swift-async-algorithms.git", from: "1.0.0"),
    .package(url: "https://github.com/apple/swift-certificates.git", from: "1.14.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.0"),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
    .package(url: "https://github.com/apple/swift-nio-extras.git", from: "1.30.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.20.0"),
    .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.30.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
  ],
  targets: strict + [
    .testTarget(
      name: "HummingbirdExampleTests",
      dependencies: hummingbird,
      path: "GRPC/Hummingbird"
    ),
    .executableTarget(
      name: "shop",
      dependencies: grpc + lifecycle + products(of: "Grapevine", "GrapevineEncryption"),
      path: "Services/Sources"
    ),
  ],
  swiftLanguageModes: [.v6]
)

// CI builds without an index store, but SwiftPM needs one to discover the tests.
if let store = Context.environment["TEST_INDEX"] {
  for target in package.targets where target.isTest {
    target.swiftSettings =
      (target.swiftSettings ?? []) + [.unsafeFlags(["-index-store-path", store])]
  }
}

func products(of package: String, _ names: String...) -> [Target.Dependency] {
  names.map { .product(name: $0, package: package) }
}
