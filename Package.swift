// swift-tools-version: 6.2
import PackageDescription

/// The protocols as deterministic values, without I/O, clocks or unsafe code.
let engine: [Target] = [
  .target(name: "GrapevineCore", dependencies: ["GrapevineHashing"]),
  .target(name: "GrapevineSharding", dependencies: ["GrapevineHashing"]),
  .target(name: "GrapevineHandOver", dependencies: ["GrapevineCore", "GrapevineSharding"]),
  .target(
    name: "GrapevineRequests",
    dependencies: ["GrapevineCore", "GrapevineHandOver", "GrapevineSharding"]
  ),
  .target(name: "GrapevineMaps", dependencies: ["GrapevineCore", "GrapevineHashing"]),
]

/// What a program imports: nodes that run the engine on sockets.
let library: [Target] = [
  .target(name: "GrapevineHashing"),
  .target(name: "CGrapevineLinux"),
  .target(name: "GrapevineTransport", dependencies: ["CGrapevineLinux", "GrapevineCore"]),
  .target(
    name: "Grapevine",
    dependencies: [
      "GrapevineCore", "GrapevineHandOver", "GrapevineMaps", "GrapevineRequests",
      "GrapevineSharding", "GrapevineTransport",
    ]
  ),
  .target(name: "GrapevineFoundation", dependencies: ["Grapevine"]),
]

/// Modules that need other packages, each behind its trait.
let integrations: [Target] = [
  .target(
    name: "GrapevineEncryption",
    dependencies: [
      "Grapevine", "GrapevineTransport", product("Crypto", of: "swift-crypto", for: "Encryption"),
    ]
  ),
  .target(
    name: "GrapevineSwiftLog",
    dependencies: ["Grapevine", product("Logging", of: "swift-log", for: "SwiftLog")]
  ),
  .target(
    name: "GrapevineSwiftMetrics",
    dependencies: ["Grapevine", product("Metrics", of: "swift-metrics", for: "SwiftMetrics")]
  ),
  .target(
    name: "GrapevineTracing",
    dependencies: [
      "Grapevine", product("Tracing", of: "swift-distributed-tracing", for: "Tracing"),
    ]
  ),
  .target(
    name: "GrapevineServiceLifecycle",
    dependencies: [
      "Grapevine", "GrapevineTransport",
      product("Logging", of: "swift-log", for: "ServiceLifecycle"),
      product("ServiceLifecycle", of: "swift-service-lifecycle", for: "ServiceLifecycle"),
    ]
  ),
  .target(
    name: "GrapevineEtcd",
    dependencies: [
      "Grapevine", "GrapevineTransport", product("GRPCCore", of: "grpc-swift-2", for: "Etcd"),
      product("GRPCNIOTransportHTTP2Posix", of: "grpc-swift-nio-transport", for: "Etcd"),
    ]
  ),
  .target(
    name: "GrapevineGRPC",
    dependencies: [
      "Grapevine", "GrapevineTransport", product("GRPCCore", of: "grpc-swift-2", for: "GRPC"),
      product("GRPCNIOTransportHTTP2Posix", of: "grpc-swift-nio-transport", for: "GRPC"),
      product("X509", of: "swift-certificates", for: "GRPC"),
      product("SwiftASN1", of: "swift-asn1", for: "GRPC"),
      product("NIOCore", of: "swift-nio", for: "GRPC"),
      product("NIOPosix", of: "swift-nio", for: "GRPC"),
      product("NIOTLS", of: "swift-nio", for: "GRPC"),
      product("NIOSSL", of: "swift-nio-ssl", for: "GRPC"),
    ]
  ),
]

/// What a program's tests import: the engine on a virtual network.
let testing: [Target] = [
  .target(name: "GrapevineSimulation", dependencies: ["GrapevineCore", "GrapevineHashing"]),
  .target(
    name: "GrapevineTesting",
    dependencies: ["Grapevine", "GrapevineCore", "GrapevineSimulation", "GrapevineTransport"]
  ),
]

/// The command `grapevine`.
let command: [Target] = [
  .target(name: "GrapevineCommandLine", dependencies: ["GrapevineCore"]),
  .target(name: "CGrapevineChild"),
  .target(
    name: "GrapevineCommand",
    dependencies: [
      "CGrapevineChild", "Grapevine", "GrapevineCommandLine", "GrapevineCore",
      "GrapevineEncryption", "GrapevineTransport",
    ]
  ),
  .executableTarget(name: "GrapevineMain", dependencies: ["GrapevineCommand"]),
]

/// Measurements and seeded trials, which no dependent package compiles.
let evaluation: [Target] = [
  .target(
    name: "GrapevineTrials",
    dependencies: [
      "GrapevineCore", "GrapevineHandOver", "GrapevineHashing", "GrapevineMaps",
      "GrapevineRequests", "GrapevineSharding", "GrapevineSimulation",
    ],
    path: "eval/Trials"
  ),
  .target(name: "CAllocations", path: "eval/Allocations"),
  .target(
    name: "EvalScenarios",
    dependencies: ["CAllocations", "GrapevineCommandLine", "GrapevineCore", "GrapevineHashing"],
    path: "eval/Scenarios"
  ),
  .executableTarget(
    name: "eval",
    dependencies: [
      "CAllocations", "EvalScenarios", "Grapevine", "GrapevineCommand", "GrapevineCommandLine",
      "GrapevineCore", "GrapevineGRPC", "GrapevineSharding", "GrapevineSimulation",
      "GrapevineTransport", "GrapevineTrials",
    ],
    path: "eval/Main"
  ),
  .executableTarget(
    name: "sealing",
    dependencies: [
      "Grapevine", "GrapevineCommandLine", "GrapevineCore", "GrapevineEncryption",
      "GrapevineTransport",
    ],
    path: "eval/Sealing"
  ),
]

/// Helpers and child programs of the tests.
let testSupport: [Target] = [
  .target(
    name: "TestSupport",
    dependencies: ["GrapevineCore", "GrapevineTransport"],
    path: "Tests/Support/TestSupport"
  ),
  .target(
    name: "TestNodes",
    dependencies: ["Grapevine", "GrapevineTesting", "GrapevineTransport"],
    path: "Tests/Support/TestNodes"
  ),
  .target(name: "ShiftedClock", path: "Tests/Support/ShiftedClock"),
  .target(name: "CallFilter", path: "Tests/Support/CallFilter"),
  .executableTarget(
    name: "NodeProcess",
    dependencies: [
      "CallFilter", "Grapevine", "GrapevineCore", "GrapevineEncryption", "GrapevineTransport",
      "ShiftedClock",
    ],
    path: "Tests/Support/NodeProcess"
  ),
  .target(
    name: "FuzzTargets",
    dependencies: ["GrapevineCore", "GrapevineHashing", "GrapevineTrials"],
    path: "Tests/Fuzz/Targets"
  ),
  .executableTarget(name: "fuzz", dependencies: ["FuzzTargets"], path: "Tests/Fuzz/Main"),
]

let tests: [Target] = [
  .testTarget(name: "GrapevineHashingTests", dependencies: ["GrapevineHashing"]),
  .testTarget(
    name: "GrapevineCoreTests",
    dependencies: ["TestSupport", "GrapevineCore", "GrapevineHashing"]
  ),
  .testTarget(
    name: "GrapevineShardingTests",
    dependencies: ["TestSupport", "GrapevineSharding", "GrapevineHashing"],
    exclude: ["Vectors"]
  ),
  .testTarget(
    name: "GrapevineHandOverTests",
    dependencies: ["GrapevineCore", "GrapevineHandOver", "GrapevineSharding"]
  ),
  .testTarget(
    name: "GrapevineRequestsTests",
    dependencies: ["GrapevineCore", "GrapevineRequests"]
  ),
  .testTarget(name: "GrapevineMapsTests", dependencies: ["GrapevineCore", "GrapevineMaps"]),
  .testTarget(
    name: "GrapevineTransportTests",
    dependencies: ["GrapevineTesting", "GrapevineTransport", "GrapevineCore", "TestSupport"]
  ),
  .testTarget(
    name: "GrapevineTests",
    dependencies: [
      "Grapevine", "GrapevineEncryption", "GrapevineTransport", "GrapevineCore", "GrapevineHashing",
      "GrapevineFoundation", "GrapevineTesting", "NodeProcess", "TestNodes", "TestSupport",
    ]
  ),
  .testTarget(
    name: "GrapevineTestingTests",
    dependencies: [
      "Grapevine", "GrapevineTesting", "GrapevineTransport", "TestNodes", "TestSupport",
    ]
  ),
  .testTarget(name: "GrapevineCommandLineTests", dependencies: ["GrapevineCommandLine"]),
  .testTarget(
    name: "GrapevineCommandTests",
    dependencies: [
      "Grapevine", "GrapevineCommand", "GrapevineCommandLine", "GrapevineCore", "GrapevineSharding",
      "GrapevineTransport", "TestSupport",
    ]
  ),
  .testTarget(name: "TidyTests", dependencies: ["TestSupport"]),
]

/// Tests that simulate whole clusters, or replay the fuzzers' inputs.
let longTests: [Target] = [
  .testTarget(
    name: "GrapevineSimulationTests",
    dependencies: ["TestSupport", "GrapevineSimulation", "GrapevineCore", "GrapevineTrials"]
  ),
  .testTarget(
    name: "EvalTests",
    dependencies: [
      "TestSupport", "EvalScenarios", "Grapevine", "GrapevineCommand", "GrapevineCommandLine",
      "GrapevineCore", "GrapevineSharding", "GrapevineSimulation", "GrapevineTransport",
      "GrapevineTrials", "eval",
    ]
  ),
  .testTarget(
    name: "FuzzTests",
    dependencies: ["FuzzTargets", "TestSupport"],
    path: "Tests/FuzzTests"
  ),
]

// Most of the time of `swift test` goes into compiling tests. So it compiles the long tests, and
// the folders named Slow, only on request.
let hasAllTests: Bool = Context.environment["SLOW"] != nil || Context.environment["FULL"] != nil
let withSlowSuites: Set<String> = [
  "GrapevineCoreTests", "GrapevineShardingTests", "GrapevineTests",
]
for target in tests where !hasAllTests && withSlowSuites.contains(target.name) {
  target.exclude.append("Slow")
}

let package = Package(
  name: "Grapevine",
  // SwiftPM adds the other executables when this is the root package. So a dependent package sees
  // only targets whose names start with Grapevine or CGrapevine, and can have its own named `eval`.
  products: [
    // On a volume that ignores case, a target `grapevine` would share a folder with `Grapevine`.
    .executable(name: "grapevine", targets: ["GrapevineMain"]),
    .library(name: "Grapevine", targets: ["Grapevine"]),
    .library(name: "GrapevineFoundation", targets: ["GrapevineFoundation"]),
    .library(name: "GrapevineSharding", targets: ["GrapevineSharding"]),
    .library(name: "GrapevineTesting", targets: ["GrapevineTesting"]),
    .library(name: "GrapevineEncryption", targets: ["GrapevineEncryption"]),
    .library(name: "GrapevineSwiftLog", targets: ["GrapevineSwiftLog"]),
    .library(name: "GrapevineSwiftMetrics", targets: ["GrapevineSwiftMetrics"]),
    .library(name: "GrapevineTracing", targets: ["GrapevineTracing"]),
    .library(name: "GrapevineServiceLifecycle", targets: ["GrapevineServiceLifecycle"]),
    .library(name: "GrapevineEtcd", targets: ["GrapevineEtcd"]),
    .library(name: "GrapevineGRPC", targets: ["GrapevineGRPC"]),
  ],
  traits: [
    .trait(
      name: "Encryption",
      description: "Adds Keyring, which seals all traffic; see docs/operations/security.md."
    ),
    .trait(name: "Fuzzing", description: "Links fuzz with libFuzzer; see docs/internals."),
    .trait(
      name: "PlantedFaults",
      description: "Lets tests enable deliberate bugs in the engine; never use it in production."
    ),
    .trait(name: "SwiftLog", description: "Adds SwiftLogSink; see docs/guides/service.md."),
    .trait(
      name: "SwiftMetrics",
      description: "Adds MetricsPublisher; see docs/guides/service.md."
    ),
    .trait(
      name: "ServiceLifecycle",
      description: "Adds NodeService; see docs/guides/service.md."
    ),
    .trait(name: "Tracing", description: "Traces send and ask; see docs/guides/service.md."),
    .trait(name: "Etcd", description: "Adds EtcdLockStore; see docs/guides/locks.md."),
    .trait(name: "GRPC", description: "Adds GossipService; see docs/guides/transports.md."),
    .default(enabledTraits: []),
  ],
  dependencies: [
    // Each dependency is fetched only if its trait is enabled.
    .package(url: "https://github.com/apple/swift-crypto.git", from: "4.0.0"),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/apple/swift-certificates.git", from: "1.14.0"),
    .package(url: "https://github.com/apple/swift-asn1.git", from: "1.1.0"),
    .package(url: "https://github.com/apple/swift-nio.git", from: "2.81.0"),
    .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.31.0"),
  ],
  targets: Array(
    [engine, library, integrations, testing, command, evaluation, testSupport, tests].joined()
  ) + (hasAllTests ? longTests : []),
  swiftLanguageModes: [.v6]
)

let upcomingFeatures: [String] = [
  "ExistentialAny", "InternalImportsByDefault", "MemberImportVisibility",
  "NonisolatedNonsendingByDefault", "InferIsolatedConformances",
]
for target in package.targets {
  target.swiftSettings = upcomingFeatures.map { .enableUpcomingFeature($0) }
}
for target in engine { target.swiftSettings?.append(.strictMemorySafety()) }

/// Returns a dependency that exists only while `trait` is enabled.
func product(_ name: String, of package: String, for trait: String) -> Target.Dependency {
  .product(name: name, package: package, condition: .when(traits: [trait]))
}
