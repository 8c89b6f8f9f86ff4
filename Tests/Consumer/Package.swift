// swift-tools-version: 6.2
import PackageDescription

// A package of somebody else's: it sees what a user sees. CI builds and runs the programs of
// docs/examples by it, and compiles every piece of Swift that the documentation shows:
// `.ci/snippets` adds those to SnippetTests, in a copy.
let settings: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

let programs = [
  "CacheInvalidation": "cache-invalidation.swift",
  "FeatureFlags": "feature-flags.swift",
  "FileSearch": "file-search.swift",
  "FirstProgram": "first-program.swift",
  "LeaderElection": "leader-election.swift",
  "MemberWatcher": "member-watcher.swift",
  "Presence": "presence.swift",
  "RateLimiter": "rate-limiter.swift",
  "RollingCommand": "rolling-command.swift",
  "ServiceRegistry": "service-registry.swift",
  "ShardWorker": "shard-worker.swift",
  "ThreeNodes": "three-nodes.swift",
  "WorkSharding": "work-sharding.swift",
]

// The pod needs a trait, and with it another package. The stage `kubernetes` builds it.
let others = ["pod.swift", "three-terminals.sh"]

let package = Package(
  name: "Consumer",
  dependencies: [.package(name: "Grapevine", path: "../..")],
  targets: programs.map { name, file in
    .executableTarget(
      name: name,
      dependencies: ["Grapevine", "GrapevineFoundation"]
        .map { .product(name: $0, package: "Grapevine") },
      path: "Examples",
      exclude: others + programs.values.filter { $0 != file },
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
      ],
      // What is shown need not use all that it makes.
      swiftSettings: settings + [.treatWarning("DeprecatedDeclaration", as: .error)]
    )
  ],
  swiftLanguageModes: [.v6]
)
