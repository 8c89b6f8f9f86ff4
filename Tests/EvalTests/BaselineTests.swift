import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests that the pages show the same figures of other systems as the report.
@Suite struct BaselineTests {
  private let table: [String] = PeerTable.lines(Baseline.peers)

  private func page(_ path: String) throws -> String {
    let root = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
    return try readFile("/\(root)/\(path)")
  }

  @Test func `the manual shows the recorded run of peers`() throws {
    let text = table.joined(separator: "\n")
    #expect(try page("docs/performance.md").contains("\n\n\(text)\n\n"), "\n\(text)")
  }

  @Test func `the README repeats only rows of that run`() throws {
    let paragraphs = try page("README.md").split(separator: "\n\n")
    let rows = try #require(paragraphs.first { $0.hasPrefix(table[0]) }).split(separator: "\n")
    #expect(rows.count > 2 && rows.allSatisfy { table.contains(String($0)) })
  }
}
