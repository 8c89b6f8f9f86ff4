import TestSupport
import Testing

@Suite(.computing) struct `The quick run` {
  @Test func `compiles no file whose tests are all slow`() throws {
    let manifest = try #require(SourceTree.file("Package.swift")).text
    let longTests = try #require(manifest.firstMatch(of: /(?s)let longTests.*?\n\]/)).output
    for file in SourceTree.swiftFiles(under: "Tests") where file.text.hasWord(".slow") {
      guard !longTests.contains("\"\(file.path.split(separator: "/")[1])\"") else { continue }
      let code = file.codeLines.joined(separator: "\n")
      let suites = code.split(separator: "@Suite").dropFirst().map { $0.prefix { $0 != "{" } }
      let tests = code.split(separator: "@Test").dropFirst()
      let isSkipped =
        suites.contains { $0.hasWord(".slow") }
        || !tests.isEmpty && tests.allSatisfy { $0.hasWord(".slow") }
      #expect(!isSkipped, "move \(file.path) to its target's folder Slow, and drop the trait")
    }
  }

  @Test func `leaves out each folder named Slow`() throws {
    let manifest = try #require(SourceTree.file("Package.swift")).text
    let list = try #require(manifest.firstMatch(of: /let withSlowSuites[^\]]+/)).output
    for file in SourceTree.swiftFiles(under: "Tests") where file.path.contains("/Slow/") {
      let folders = file.path.split(separator: "/")
      #expect(folders[2] == "Slow" && list.hasWord(String(folders[1])), "\(file.path)")
    }
  }
}
