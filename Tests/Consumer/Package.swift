// swift-tools-version: 6.2
import PackageDescription

// A package of somebody else's: it sees what a user sees. CI builds and runs the programs of
// docs/examples by it, and compiles every piece of Swift that the documentation shows:
// `.ci/snippets` adds those to SnippetTests, in a copy, for no trait or for one, which is then on.
let settings: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

let programs = [
  "CacheInvalidation": "cache-invalidation.swift",
  "Carts": "carts.swift",
  "ConfigRollout": "config-rollout.swift",
  "FileSearch": "file-search.swift",
  "FirstProgram": "first-program.swift",
  "LeaderElection": "leader-election.swift",
  "MemberWatcher": "member-watcher.swift",
  "Presence": "presence.swift",
  "RollingCommand": "rolling-command.swift",
  "ServiceRegistry": "service-registry.swift",
  "ShardWorker": "shard-worker.swift",
  "ThreeNodes": "three-nodes.swift",
  "WorkSharding": "work-sharding.swift",
]

let package = Package(
  name: "Consumer",
  traits: ["Encryption", "SwiftLog", "SwiftMetrics", "ServiceLifecycle", "Etcd", "GRPC"],
  dependencies: [
    .package(
      name: "Grapevine",
      path: "../..",
      traits: [
        .trait(name: "Encryption", condition: .when(traits: ["Encryption"])),
        .trait(name: "SwiftLog", condition: .when(traits: ["SwiftLog"])),
        .trait(name: "SwiftMetrics", condition: .when(traits: ["SwiftMetrics"])),
        .trait(name: "ServiceLifecycle", condition: .when(traits: ["ServiceLifecycle"])),
        .trait(name: "Etcd", condition: .when(traits: ["Etcd"])),
        .trait(name: "GRPC", condition: .when(traits: ["GRPC"])),
      ]
    ),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
  ],
  targets: programs.map { name, file in
    .executableTarget(
      name: name,
      dependencies: [.product(name: "Grapevine", package: "Grapevine")],
      path: "Examples",
      exclude: ["three-terminals.sh"] + programs.values.filter { $0 != file },
      sources: [file],
      swiftSettings: settings + [.treatAllWarnings(as: .error)]
    )
  } + [
    .testTarget(
      name: "SnippetTests",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "GrapevineFoundation", package: "Grapevine"),
        .product(name: "GrapevineSharding", package: "Grapevine"),
        .product(name: "GrapevineTesting", package: "Grapevine"),
        .product(name: "GrapevineEncryption", package: "Grapevine"),
        .product(name: "GrapevineSwiftLog", package: "Grapevine"),
        .product(name: "GrapevineSwiftMetrics", package: "Grapevine"),
        .product(name: "GrapevineServiceLifecycle", package: "Grapevine"),
        .product(name: "GrapevineEtcd", package: "Grapevine"),
        .product(name: "GrapevineGRPC", package: "Grapevine"),
        .product(name: "GRPCCore", package: "grpc-swift-2", condition: .when(traits: ["GRPC"])),
        .product(
          name: "GRPCNIOTransportHTTP2Posix",
          package: "grpc-swift-nio-transport",
          condition: .when(traits: ["GRPC"])
        ),
        .product(
          name: "Logging",
          package: "swift-log",
          condition: .when(traits: ["SwiftLog", "ServiceLifecycle"])
        ),
        .product(
          name: "ServiceLifecycle",
          package: "swift-service-lifecycle",
          condition: .when(traits: ["ServiceLifecycle"])
        ),
        .product(
          name: "UnixSignals",
          package: "swift-service-lifecycle",
          condition: .when(traits: ["ServiceLifecycle"])
        ),
      ],
      // What is shown need not use all that it makes.
      swiftSettings: settings + [.treatWarning("DeprecatedDeclaration", as: .error)]
    )
  ],
  swiftLanguageModes: [.v6]
)
