import TestSupport
import Testing

/// The modules that a folder may import: its dependencies in the architecture, and system modules.
private struct Arrow: Sendable, CustomTestStringConvertible {
  let folder: String
  let allowed: Set<String>

  init(_ folder: String, _ allowed: Set<String>) {
    self.folder = folder
    self.allowed = allowed
  }

  var testDescription: String { folder }
}

private let arrows = [
  Arrow("Sources/GrapevineHashing", []),
  Arrow("Sources/GrapevineCore", ["GrapevineHashing"]),
  Arrow("Sources/GrapevineSharding", ["GrapevineHashing"]),
  Arrow("Sources/GrapevineHandOver", ["GrapevineCore", "GrapevineSharding"]),
  Arrow("Sources/GrapevineRequests", ["GrapevineCore", "GrapevineHandOver", "GrapevineSharding"]),
  Arrow("Sources/GrapevineMaps", ["GrapevineCore", "GrapevineHashing"]),
  Arrow("Sources/GrapevineSimulation", ["GrapevineCore", "GrapevineHashing"]),
  Arrow(
    "eval/Trials",
    [
      "GrapevineCore", "GrapevineHandOver", "GrapevineHashing", "GrapevineSharding",
      "GrapevineMaps", "GrapevineRequests", "GrapevineSimulation",
    ]
  ),
  Arrow(
    "Sources/GrapevineTesting",
    [
      "Glibc", "Grapevine", "GrapevineCore", "GrapevineSimulation", "GrapevineTransport",
      "Synchronization",
    ]
  ),
  Arrow(
    "Sources/GrapevineTransport",
    ["CGrapevineLinux", "GrapevineCore", "Glibc", "Synchronization"]
  ),
  Arrow(
    "Sources/Grapevine",
    [
      "GrapevineCore", "GrapevineHandOver", "GrapevineTransport", "GrapevineSharding", "Glibc",
      "GrapevineMaps", "GrapevineRequests", "Synchronization",
    ]
  ),
  Arrow("Sources/GrapevineFoundation", ["FoundationEssentials", "Grapevine"]),
  Arrow("Sources/GrapevineEncryption", ["Grapevine", "GrapevineTransport", "Crypto"]),
  Arrow(
    "eval/Sealing",
    [
      "Grapevine", "GrapevineCommandLine", "GrapevineCore", "GrapevineEncryption",
      "GrapevineTransport", "Glibc",
    ]
  ),
  Arrow("Sources/GrapevineSwiftLog", ["Grapevine", "Logging"]),
  Arrow("Sources/GrapevineSwiftMetrics", ["Grapevine", "Metrics"]),
  Arrow("Sources/GrapevineTracing", ["Grapevine", "Tracing"]),
  Arrow(
    "Sources/GrapevineServiceLifecycle",
    ["Grapevine", "GrapevineTransport", "Logging", "ServiceLifecycle"]
  ),
  Arrow(
    "Sources/GrapevineEtcd",
    ["Grapevine", "GrapevineTransport", "GRPCCore", "GRPCNIOTransportHTTP2Posix"]
  ),
  Arrow(
    "Sources/GrapevineGRPC",
    [
      "Grapevine", "GrapevineTransport", "GRPCCore", "GRPCNIOTransportHTTP2Posix", "X509",
      "NIOCore", "NIOPosix", "NIOSSL", "NIOTLS", "SwiftASN1", "Glibc",
    ]
  ),
  Arrow("Sources/GrapevineCommandLine", ["GrapevineCore", "Glibc"]),
  Arrow(
    "Sources/GrapevineCommand",
    [
      "CGrapevineChild", "Grapevine", "GrapevineCommandLine", "GrapevineCore",
      "GrapevineEncryption", "GrapevineTransport", "Glibc",
    ]
  ),
  Arrow(
    "eval/Scenarios",
    ["CAllocations", "GrapevineCommandLine", "GrapevineCore", "GrapevineHashing", "Glibc"]
  ),
  Arrow(
    "eval/Main",
    [
      "CAllocations", "EvalScenarios", "Grapevine", "GrapevineCommand", "GrapevineCommandLine",
      "GrapevineCore", "GrapevineSharding", "GrapevineSimulation", "GrapevineTransport", "Glibc",
      "GrapevineTrials", "Synchronization", "GrapevineGRPC", "GRPCCore",
      "GRPCNIOTransportHTTP2Posix",
    ]
  ),
]

@Suite(.computing) struct `The architecture` {
  @Test(arguments: arrows)
  private func `lets each module import only its allowed dependencies`(arrow: Arrow) {
    for file in SourceTree.swiftFiles(under: arrow.folder) {
      for module in file.imports {
        #expect(arrow.allowed.contains(module), "\(file.path) imports \(module)")
      }
    }
  }

  @Test func `lists the allowed dependencies of every module`() {
    let folders = Set(
      SourceTree.swiftFiles(under: "Sources", "eval")
        .map { $0.path.split(separator: "/").prefix(2).joined(separator: "/") }
    )
    #expect(folders.isSubset(of: arrows.map(\.folder)))
  }

  /// CI relies on this when it repeats no simulation after a change to the command.
  @Test func `keeps the command out of the simulations`() {
    let users = SourceTree.swiftFiles(under: "eval").filter {
      $0.imports.contains("GrapevineCommand")
    }
    #expect(users.map(\.path) == ["eval/Main/Machine/TemporaryFolder.swift"])
  }

  @Test func `does not use Foundation, Dispatch or the legacy testing library`() {
    let banned = ["Foundation", "FoundationEssentials", "Dispatch", "Testing"]
    for file in SourceTree.swiftFiles(under: "Sources", "eval")
    where !file.path.hasPrefix("Sources/GrapevineFoundation/") {
      #expect(file.imports.allSatisfy { !banned.contains($0) }, "\(file.path)")
    }
    for file in SourceTree.swiftFiles {
      #expect(!file.imports.contains("XC" + "Test"), "\(file.path)")
    }
  }

  @Test func `has no type with the same name as a module`() {
    let modules = Set(arrows.compactMap { $0.folder.split(separator: "/").last.map(String.init) })
    let keywords: Set<Substring> = ["actor", "class", "enum", "protocol", "struct", "typealias"]
    for file in SourceTree.swiftFiles(under: "Sources", "eval/Trials") {
      let places = file.places { line in
        let words = line.split { !($0.isLetter || $0.isNumber || $0 == "_") }
        return zip(words, words.dropFirst())
          .contains { keywords.contains($0) && modules.contains(String($1)) }
      }
      expectNone(places)
    }
  }
}
