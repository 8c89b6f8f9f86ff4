// swift-tools-version: 6.2
import PackageDescription

// Programs that the stages run as real processes. `.ci/run compatibility` also builds most of them
// against the baseline, whose folder it names in GRAPEVINE.
let programs = [
  "Correspondent", "Fenced", "Flooder", "Members", "RingWorker", "Sharder", "Worker", "Writers",
  "Zoned",
]
let files: [String] = programs.map { $0.prefix(1).lowercased() + $0.dropFirst() + ".swift" }

let package = Package(
  name: "Releases",
  dependencies: [.package(name: "Grapevine", path: Context.environment["GRAPEVINE"] ?? "../../..")],
  targets: zip(programs, files).map { name, file in
    .executableTarget(
      name: name,
      dependencies: [.product(name: "Grapevine", package: "Grapevine")],
      path: ".",
      exclude: files.filter { $0 != file },
      sources: [file]
    )
  }
)
