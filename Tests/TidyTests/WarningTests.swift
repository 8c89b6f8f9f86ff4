import TestSupport
import Testing

@Suite(.computing) struct `The page on troubleshooting` {
  @Test func `has a heading for each warning without a fix, and only for logged messages`() throws {
    let page = try #require(SourceTree.file("docs/operations/troubleshooting.md"))
    let documented = Set(
      page.lines.filter { $0.hasPrefix("### `") }
        .flatMap { $0.matches(of: /`([^`]+)`/).map { String($0.1) } }
    )
    let warnings = SourceTree.swiftFiles(under: "Sources").flatMap(\.warnings)
    let logged = Set(warnings.map(\.message))
    let unexplained = Set(warnings.filter { !$0.hasFix }.map(\.message))
    #expect(unexplained.count > 20)
    expectNone(unexplained.subtracting(documented).sorted().map { "no heading for “\($0)”" })
    expectNone(documented.subtracting(logged).sorted().map { "nothing logs “\($0)”" })
  }
}

extension SourceFile {
  /// The literal messages that the file can log as a warning or an error.
  fileprivate var warnings: [(message: String, hasFix: Bool)] {
    // Regular expressions are slow, so skip the files that can't match.
    guard [".warning", ".error", "level,", "warn("].contains(where: text.hasWord) else { return [] }
    let afterLevel = /(?:\.warning|\.error|\(level)(?: : \.\w+)?,\s*"([^"]+)"/
    let inRecord = /level: \.(?:warning|error),\s*node: .+,\s*message: "([^"]+)"/
    let ofEtcdClient = /warn\(\s*"([^"]+)",/
    let fix = /,?\s*\[[^\]]*"fix"/
    return [afterLevel, inRecord, ofEtcdClient].flatMap { text.matches(of: $0) }.flatMap { match in
      let isRefusal = match.1 == #"refused a \(kind)"#
      let messages = isRefusal ? ["refused a packet", "refused a stream"] : [String(match.1)]
      let hasFix = text[match.range.upperBound...].prefixMatch(of: fix) != nil
      return messages.map { (message: $0, hasFix: hasFix) }
    }
  }
}
