// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "CartService",
  dependencies: [
    .package(name: "Grapevine", path: "../..", traits: ["ServiceLifecycle", "SwiftLog"]),
    .package(url: "https://github.com/groue/GRDB.swift.git", from: "7.10.0"),
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.20.0"),
  ],
  targets: [
    .executableTarget(
      name: "CartService",
      dependencies: [
        .product(name: "Grapevine", package: "Grapevine"),
        .product(name: "GrapevineServiceLifecycle", package: "Grapevine"),
        .product(name: "GrapevineSwiftLog", package: "Grapevine"),
        .product(name: "GRDB", package: "GRDB.swift"),
        .product(name: "Hummingbird", package: "hummingbird"),
      ],
      path: "Sources"
    ),
    .testTarget(
      name: "CartServiceTests",
      dependencies: ["CartService", .product(name: "GrapevineTesting", package: "Grapevine")],
      path: "Tests"
    ),
  ]
)
