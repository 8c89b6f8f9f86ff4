// swift-tools-version: 6.2
import PackageDescription

/// The compiler settings for all Swift targets.
let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
  .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
  .enableUpcomingFeature("InferIsolatedConformances"),
]

/// Adds strict memory safety for the protocol modules, which contain no unsafe code.
let strictAndSafe = strict + [.strictMemorySafety()]

let package = Package(
  name: "Grapevine",
  // Only libraries are listed; SwiftPM adds the executables when this is the root package. So a
  // dependent package sees only the libraries' targets, whose names all start with Grapevine or
  // CGrapevine, and can have its own targets named `eval` or `fuzz`.
  products: [
    .library(name: "Grapevine", targets: ["Grapevine"]),
    .library(name: "GrapevineFoundation", targets: ["GrapevineFoundation"]),
    .library(name: "GrapevineSharding", targets: ["GrapevineSharding"]),
    .library(name: "GrapevineTesting", targets: ["GrapevineTesting"]),
    .library(name: "GrapevineEncryption", targets: ["GrapevineEncryption"]),
    .library(name: "GrapevineSwiftLog", targets: ["GrapevineSwiftLog"]),
    .library(name: "GrapevineSwiftMetrics", targets: ["GrapevineSwiftMetrics"]),
    .library(name: "GrapevineServiceLifecycle", targets: ["GrapevineServiceLifecycle"]),
    .library(name: "GrapevineEtcd", targets: ["GrapevineEtcd"]),
    .library(name: "GrapevineGRPC", targets: ["GrapevineGRPC"]),
  ],
  traits: [
    .trait(
      name: "Encryption",
      description: "Adds Keyring, which seals all traffic; see docs/operations/encryption.md."
    ),
    .trait(name: "Fuzzing", description: "Makes fuzz a libFuzzer program; see CONTRIBUTING.md."),
    .trait(
      name: "PlantedFaults",
      description: "Lets tests enable deliberate bugs in the engine; never use it in production."
    ),
    .trait(name: "SwiftLog", description: "Adds SwiftLogSink; see docs/guides/integrations.md."),
    .trait(
      name: "SwiftMetrics",
      description: "Adds MetricsPublisher; see docs/guides/integrations.md."
    ),
    .trait(
      name: "ServiceLifecycle",
      description: "Adds NodeService; see docs/guides/integrations.md."
    ),
    .trait(name: "Etcd", description: "Adds EtcdLockStore; see docs/guides/integrations.md."),
    .trait(name: "GRPC", description: "Adds GossipService; see docs/guides/transports.md."),
    .default(enabledTraits: []),
  ],
  dependencies: [
    // Each dependency is fetched only if its trait is enabled.
    .package(url: "https://github.com/apple/swift-crypto.git", from: "4.0.0"),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/apple/swift-certificates.git", from: "1.14.0"),
  ],
  targets: [
    .target(name: "GrapevineHashing", swiftSettings: strict),
    .target(
      name: "GrapevineCore",
      dependencies: ["GrapevineHashing"],
      swiftSettings: strictAndSafe
    ),
    .target(
      name: "GrapevineSharding",
      dependencies: ["GrapevineHashing"],
      swiftSettings: strictAndSafe
    ),
    .target(
      name: "GrapevineHandOver",
      dependencies: ["GrapevineCore", "GrapevineSharding"],
      swiftSettings: strictAndSafe
    ),
    .target(name: "CGrapevineLinux"),
    .target(
      name: "GrapevineTransport",
      dependencies: ["CGrapevineLinux", "GrapevineCore"],
      swiftSettings: strict
    ),
    .target(
      name: "Grapevine",
      dependencies: [
        "GrapevineCore", "GrapevineHandOver", "GrapevineSharding", "GrapevineTransport",
      ],
      swiftSettings: strict
    ),
    .target(name: "GrapevineFoundation", dependencies: ["Grapevine"], swiftSettings: strict),
    .target(
      name: "GrapevineEncryption",
      dependencies: [
        "Grapevine", "GrapevineTransport",
        .product(
          name: "Crypto",
          package: "swift-crypto",
          condition: .when(traits: ["Encryption"])
        ),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineSwiftLog",
      dependencies: [
        "Grapevine",
        .product(name: "Logging", package: "swift-log", condition: .when(traits: ["SwiftLog"])),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineSwiftMetrics",
      dependencies: [
        "Grapevine",
        .product(
          name: "Metrics",
          package: "swift-metrics",
          condition: .when(traits: ["SwiftMetrics"])
        ),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineServiceLifecycle",
      dependencies: [
        "Grapevine",
        .product(
          name: "ServiceLifecycle",
          package: "swift-service-lifecycle",
          condition: .when(traits: ["ServiceLifecycle"])
        ),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineEtcd",
      dependencies: [
        "Grapevine", "GrapevineTransport",
        .product(name: "GRPCCore", package: "grpc-swift-2", condition: .when(traits: ["Etcd"])),
        .product(
          name: "GRPCNIOTransportHTTP2Posix",
          package: "grpc-swift-nio-transport",
          condition: .when(traits: ["Etcd"])
        ),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineGRPC",
      dependencies: [
        "Grapevine", "GrapevineTransport",
        .product(name: "GRPCCore", package: "grpc-swift-2", condition: .when(traits: ["GRPC"])),
        .product(
          name: "GRPCNIOTransportHTTP2Posix",
          package: "grpc-swift-nio-transport",
          condition: .when(traits: ["GRPC"])
        ),
        .product(name: "X509", package: "swift-certificates", condition: .when(traits: ["GRPC"])),
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineSimulation",
      dependencies: ["GrapevineCore", "GrapevineHashing"],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineTrials",
      dependencies: [
        "GrapevineCore", "GrapevineHandOver", "GrapevineHashing", "GrapevineSharding",
        "GrapevineSimulation",
      ],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineTesting",
      dependencies: ["Grapevine", "GrapevineCore", "GrapevineSimulation", "GrapevineTransport"],
      swiftSettings: strict
    ),
    .target(
      name: "GrapevineCommandLine",
      dependencies: ["GrapevineCore", "GrapevineHashing"],
      swiftSettings: strict
    ),
    .target(name: "CGrapevineChild"),
    .target(
      name: "GrapevineCommand",
      dependencies: [
        "CGrapevineChild", "Grapevine", "GrapevineCommandLine", "GrapevineCore",
        "GrapevineEncryption", "GrapevineTransport",
      ],
      swiftSettings: strict
    ),
    .executableTarget(
      name: "grapevine",
      dependencies: ["GrapevineCommand"],
      path: "Sources/GrapevineMain"
    ),
    .target(name: "CAllocations", path: "eval/Allocations"),
    .target(
      name: "EvalScenarios",
      dependencies: ["CAllocations", "GrapevineCommandLine", "GrapevineCore", "GrapevineHashing"],
      path: "eval/Scenarios",
      swiftSettings: strict
    ),
    .executableTarget(
      name: "eval",
      dependencies: [
        "CAllocations", "EvalScenarios", "Grapevine", "GrapevineCommand", "GrapevineCommandLine",
        "GrapevineCore", "GrapevineGRPC", "GrapevineSharding", "GrapevineSimulation",
        "GrapevineTransport", "GrapevineTrials",
      ],
      path: "eval/Main",
      swiftSettings: strict
    ),
    .executableTarget(
      name: "sealing",
      dependencies: [
        "Grapevine", "GrapevineCommandLine", "GrapevineCore", "GrapevineEncryption",
        "GrapevineTransport",
      ],
      path: "eval/Sealing",
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineHashingTests",
      dependencies: ["GrapevineHashing"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineCoreTests",
      dependencies: ["TestSupport", "GrapevineCore", "GrapevineHashing"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineShardingTests",
      dependencies: ["TestSupport", "GrapevineSharding", "GrapevineHashing"],
      exclude: ["Vectors"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineHandOverTests",
      dependencies: ["GrapevineCore", "GrapevineHandOver", "GrapevineSharding"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineTransportTests",
      dependencies: ["GrapevineTesting", "GrapevineTransport", "GrapevineCore", "TestSupport"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineTests",
      dependencies: [
        "Grapevine", "GrapevineEncryption", "GrapevineTransport", "GrapevineCore",
        "GrapevineHashing", "GrapevineTesting", "NodeProcess", "TestSupport",
      ],
      swiftSettings: strict
    ),
    .target(
      name: "TestSupport",
      dependencies: ["CAllocations", "GrapevineCore", "GrapevineTransport"],
      path: "Tests/Support/TestSupport",
      swiftSettings: strict
    ),
    .target(name: "ShiftedClock", path: "Tests/Support/ShiftedClock"),
    .target(name: "CallFilter", path: "Tests/Support/CallFilter"),
    .executableTarget(
      name: "NodeProcess",
      dependencies: [
        "CallFilter", "Grapevine", "GrapevineCore", "GrapevineEncryption", "GrapevineTransport",
        "ShiftedClock",
      ],
      path: "Tests/Support/NodeProcess",
      swiftSettings: strict
    ),
    .executableTarget(
      name: "RingProcess",
      dependencies: ["Grapevine"],
      path: "Tests/Support/RingProcess",
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineSimulationTests",
      dependencies: ["TestSupport", "GrapevineSimulation", "GrapevineCore", "GrapevineTrials"],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineTestingTests",
      dependencies: [
        "Grapevine", "GrapevineFoundation", "GrapevineTesting", "GrapevineTransport", "TestSupport",
      ],
      swiftSettings: strict
    ),
    .testTarget(
      name: "GrapevineCommandTests",
      dependencies: [
        "Grapevine", "GrapevineCommand", "GrapevineCommandLine", "GrapevineCore",
        "GrapevineSharding", "GrapevineTransport", "TestSupport",
      ],
      swiftSettings: strict
    ),
    .testTarget(
      name: "EvalTests",
      dependencies: [
        "TestSupport", "EvalScenarios", "Grapevine", "GrapevineCommand", "GrapevineCommandLine",
        "GrapevineCore", "GrapevineSharding", "GrapevineSimulation", "GrapevineTransport",
        "GrapevineTrials", "eval",
      ],
      swiftSettings: strict
    ),
    .target(
      name: "FuzzTargets",
      dependencies: ["GrapevineCore", "GrapevineHashing"],
      path: "Tests/Fuzz/Targets",
      swiftSettings: strict
    ),
    .executableTarget(
      name: "fuzz",
      dependencies: ["FuzzTargets"],
      path: "Tests/Fuzz/Main",
      swiftSettings: strict
    ),
    .testTarget(
      name: "FuzzTests",
      dependencies: ["FuzzTargets", "TestSupport"],
      path: "Tests/FuzzTests",
      swiftSettings: strict
    ),
    .testTarget(name: "TidyTests", dependencies: ["TestSupport"], swiftSettings: strict),
  ],
  swiftLanguageModes: [.v6]
)
