// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "HummingbirdNode",
  dependencies: [
    .package(name: "Grapevine", path: "../.."),
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.20.0"),
    .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.30.0"),
  ],
  targets: [
    .executableTarget(
      name: "HummingbirdNode",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "Hummingbird", package: "hummingbird"),
        .product(name: "HummingbirdHTTP2", package: "hummingbird"),
        .product(name: "AsyncHTTPClient", package: "async-http-client"),
      ],
      path: "Sources"
    )
  ]
)
