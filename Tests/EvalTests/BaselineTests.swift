import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests that the pages show the same figures of other systems as the report.
@Suite struct BaselineTests {
  private func page(_ path: String, contains text: String) throws -> Bool {
    let root = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
    return try readFile("/\(root)/\(path)").contains(text)
  }

  @Test(arguments: ["README.md", "docs/performance.md"])
  func `a page shows the recorded run of peers`(path: String) throws {
    let table = PeerTable.lines(Baseline.peers).joined(separator: "\n")
    #expect(try page(path, contains: "\n\n\(table)\n\n"), "\n\(table)")
  }

  @Test(arguments: [System.kite, .chitchat, .ckit, .swimSwift])
  func `the manual shows the version and figures of another system`(system: System) throws {
    let cells = [Quantity.update, .crash, .traffic, .memory].map { quantity in
      let own = quantity.baselines.filter { $0.system == system && $0.nodes == 64 && $0.loss == 0 }
      return own.isEmpty ? "–" : own.map(text).joined(separator: "; ")
    }
    let row = ([system.rawValue, system.version] + cells).joined(separator: " | ")
    #expect(try page("docs/performance.md", contains: "\n| \(row) |\n"), "\(row)")
  }

  private func text(_ baseline: Baseline) -> String {
    let values = baseline.range.map { [$0.lowerBound, $0.upperBound] } ?? [baseline.value]
    return values.map(PageText.number).joined(separator: " to ") + " (\(baseline.settings))"
  }
}
