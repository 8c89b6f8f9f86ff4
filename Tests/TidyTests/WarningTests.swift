import TestSupport
import Testing

@Suite(.computing) struct `The page on troubleshooting` {
  @Test func `has a heading for each logged warning and error, and for no other message`() throws {
    let page = try #require(SourceTree.file("docs/operations/troubleshooting.md"))
    let documented = Set(
      page.lines.filter { $0.hasPrefix("### `") }
        .flatMap { $0.matches(of: /`([^`]+)`/).map { String($0.1) } }
    )
    let logged = Set(SourceTree.swiftFiles(under: "Sources").flatMap(\.warnings))
    #expect(logged.count > 20)
    expectNone(logged.subtracting(documented).sorted().map { "no heading for “\($0)”" })
    expectNone(documented.subtracting(logged).sorted().map { "nothing logs “\($0)”" })
  }
}

extension SourceFile {
  /// The literal messages that the file can log as a warning or an error.
  fileprivate var warnings: [String] {
    // Regular expressions are slow, so skip the files that can't match.
    guard [".warning", ".error", "level,", "warn("].contains(where: text.hasWord) else { return [] }
    let afterLevel = /(?:\.warning|\.error|\(level)(?: : \.\w+)?,\s*"([^"]+)"/
    let inRecord = /level: \.(?:warning|error),\s*node: .+,\s*message: "([^"]+)"/
    let ofEtcdClient = /warn\(\s*"([^"]+)",/
    return [afterLevel, inRecord, ofEtcdClient]
      .flatMap { text.matches(of: $0).map { String($0.1) } }
      .flatMap { $0 == #"refused a \(kind)"# ? ["refused a packet", "refused a stream"] : [$0] }
  }
}
