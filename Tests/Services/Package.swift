// swift-tools-version: 6.2
import PackageDescription

// A user's service, which scenes.py runs as real processes.
let package = Package(
  name: "Services",
  dependencies: [
    .package(name: "Grapevine", path: "../..", traits: ["ServiceLifecycle", "Encryption", "GRPC"]),
    .package(url: "https://github.com/grpc/grpc-swift-2.git", from: "2.4.0"),
    .package(url: "https://github.com/grpc/grpc-swift-nio-transport.git", from: "2.9.0"),
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
  ],
  targets: [
    .executableTarget(
      name: "shop",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "GrapevineServiceLifecycle", package: "Grapevine"),
        .product(name: "GrapevineEncryption", package: "Grapevine"),
        .product(name: "GrapevineGRPC", package: "Grapevine"),
        .product(name: "GRPCCore", package: "grpc-swift-2"),
        .product(name: "GRPCNIOTransportHTTP2Posix", package: "grpc-swift-nio-transport"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
        .product(name: "UnixSignals", package: "swift-service-lifecycle"),
      ],
      path: "Sources"
    )
  ],
  swiftLanguageModes: [.v6]
)
