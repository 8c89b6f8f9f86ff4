import TestSupport
import Testing

/// The layers of `GrapevineCore`, lowest first, as docs/internals/architecture.md draws them.
private let layers: [String] = ["Basics", "Replication", "Membership", "Services", "Engine"]

/// The folders of `Basics` that list the packets and events of all layers.
private let catalogs: [String] = ["Basics/Wire/", "Basics/Reporting/"]

/// The members and their entries, which `LocalNode` holds for all layers.
private let sharedState: String = "Replication/State/"

@Suite(.computing) struct `The layers of the core` {
  private let files: [SourceFile] = SourceTree.swiftFiles(under: "Sources/GrapevineCore")

  @Test func `are its only folders`() {
    let folders = files.map { $0.pathInModule.split(separator: "/") }.filter { $0.count > 1 }
    #expect(Set(folders.map { String($0[0]) }) == Set(layers))
  }

  @Test func `name no type of a higher layer`() {
    expectNone(Self.upwardNames(in: files))
  }

  @Test func `are checked by a rule that notices a service in replication`() {
    let path = "Sources/GrapevineCore/Replication/State/Intruder.swift"
    let intruder = SourceFile(path: path, text: "let scope: LockScope? = nil\n")
    #expect(Self.upwardNames(in: files + [intruder]).contains { $0.hasPrefix(path) })
  }

  @Test func `let the engine reach replication only through the type that owns it`() {
    let parts = ["writes", "antiEntropy", "flow"].map { "replication.\($0)" }
    for file in files where file.layer == layers.firstIndex(of: "Engine") {
      expectNone(file.places { parts.contains(where: $0.hasWord) })
    }
  }

  private static func upwardNames(in files: [SourceFile]) -> [String] {
    var homes: [Substring: Int] = [:]
    for file in files where !file.pathInModule.hasPrefix(sharedState) {
      let layer = file.layer
      for name in file.topLevelTypes { homes[name] = layer }
    }
    return files.flatMap { file in
      let isCatalog = catalogs.contains(where: file.pathInModule.hasPrefix)
      let highest = isCatalog ? layers.count - 2 : file.layer ?? 0
      return file.places { $0.unqualifiedNames.contains { homes[$0, default: 0] > highest } }
    }
  }
}

@Suite(.computing) struct `The library` {
  @Test func `has a folder for each of its jobs`() {
    let paths = SourceTree.swiftFiles(under: "Sources/Grapevine").map(\.pathInModule)
    let folders = paths.filter { $0.contains("/") }.map { String($0.prefix { $0 != "/" }) }
    #expect(Set(folders) == ["Keys", "Lifecycle", "Runtime", "Services", "Diagnostics", "Support"])
  }

  /// CI compiles the traits together, so each must leave the other modules as they are.
  @Test(arguments: [
    "Encryption", "SwiftLog", "SwiftMetrics", "Tracing", "ServiceLifecycle", "Etcd", "GRPC",
  ])
  func `tests for a trait only in the module of that trait`(trait: String) {
    let homes = ["Grapevine\(trait)"] + (trait == "Encryption" ? ["GrapevineCommand"] : [])
    for file in SourceTree.swiftFiles(under: "Sources")
    where !homes.contains(where: { file.path.hasPrefix("Sources/\($0)/") }) {
      expectNone(file.places { $0.hasWord(trait) && ($0.hasWord("#if") || $0.hasWord("#elseif")) })
    }
  }

  @Test func `has no two targets or paths that differ only by case`() throws {
    let manifest = try #require(SourceTree.file("Package.swift")).text
    let targets = manifest.matches(of: /[tT]arget\(\s*name: "([^"]+)"/).map { String($0.1) }
    let paths = (SourceTree.swiftFiles + SourceTree.pages).flatMap { file in
      let parts = file.path.split(separator: "/")
      return parts.indices.map { parts[...$0].joined(separator: "/") }
    }
    #expect(targets.count > 30)
    for names in [targets, paths] {
      let spellings = Dictionary(grouping: Set(names)) { $0.lowercased() }
      expectNone(spellings.values.filter { $0.count > 1 }.map { "\($0.sorted())" })
    }
  }
}

extension SourceFile {
  fileprivate var pathInModule: String {
    path.split(separator: "/").dropFirst(2).joined(separator: "/")
  }

  /// The index of the file's layer; nil for the settings and metrics beside the layers.
  fileprivate var layer: Int? { layers.firstIndex(of: String(pathInModule.prefix { $0 != "/" })) }

  fileprivate var topLevelTypes: [Substring] {
    let keywords: Set<Substring> = ["actor", "class", "enum", "protocol", "struct", "typealias"]
    return codeLines.filter { $0.first != " " && !$0.hasWord("private") }.compactMap { line in
      line.unqualifiedNames.drop { !keywords.contains($0) }.dropFirst().first
    }
  }
}

extension Substring {
  /// The identifiers and keywords that don't follow a period.
  fileprivate var unqualifiedNames: [Substring] {
    utf8.split { !$0.isWordPart && $0 != UInt8(ascii: ".") }
      .map { Substring($0.prefix(while: \.isWordPart)) }
  }
}
