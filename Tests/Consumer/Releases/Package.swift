// swift-tools-version: 6.2
import PackageDescription

// Programs for clusters of two releases. `.ci/run compatibility` builds them against this
// repository, and against each earlier release, whose folder it names in GRAPEVINE.
let programs = [
  "Bystanders", "Correspondent", "Fenced", "Flooder", "Members", "Messengers", "Sharder", "Worker",
  "Writers", "Zoned",
]
let files = programs.map { $0.lowercased() + ".swift" }

let package = Package(
  name: "Releases",
  dependencies: [.package(name: "Grapevine", path: Context.environment["GRAPEVINE"] ?? "../../..")],
  targets: zip(programs, files).map { name, file in
    .executableTarget(
      name: name,
      // The stage also compares the declarations of these modules.
      dependencies: ["Grapevine", "GrapevineTesting"].map {
        .product(name: $0, package: "Grapevine")
      },
      path: ".",
      exclude: files.filter { $0 != file },
      sources: [file],
      swiftSettings: (Context.environment["TRACED"] == nil ? [] : [.define("TRACED")])
        + (Context.environment["GRAPEVINE"] == nil ? [.define("CURRENT")] : [])
    )
  }
)
