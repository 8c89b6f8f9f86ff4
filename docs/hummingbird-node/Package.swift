// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "HummingbirdNode",
  dependencies: [
    .package(name: "Grapevine", path: "../..", traits: ["ServiceLifecycle"]),
    .package(url: "https://github.com/apple/swift-async-algorithms.git", from: "1.0.0"),
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.20.0"),
    .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.30.0"),
  ],
  targets: [
    .executableTarget(
      name: "HummingbirdNode",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "GrapevineServiceLifecycle", package: "Grapevine"),
        .product(name: "Hummingbird", package: "hummingbird"),
        .product(name: "HummingbirdHTTP2", package: "hummingbird"),
        .product(name: "AsyncAlgorithms", package: "swift-async-algorithms"),
        .product(name: "AsyncHTTPClient", package: "async-http-client"),
      ],
      path: "Sources"
    )
  ]
)
