import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the HTML report, using a small simulated cluster and stubbed results for real sockets.
@Suite(.computing, .timeLimit(.minutes(15))) struct PageTests {
  private static let names = [
    "share", "completion", "spread-by-size", "spread-by-loss", "detection", "trade",
    "detection-by-size", "detection-by-loss", "traffic", "memory",
  ]

  /// A stub for the measurements that need real processes and sockets.
  private static func invented(
    _ options: Options,
    _ progress: EvalScenarios.Progress
  ) throws -> Outcome {
    var outcome = Outcome()
    outcome.figures = [("rss_bytes_per_node", .number(Double(options.nodes) * 1_024))]
    var reach = ReachTimes()
    reach.add([.milliseconds(1), .milliseconds(3)])
    outcome.reachTimes = reach
    return outcome
  }

  /// A report for 16 nodes, generated once and shared by several tests.
  private static let usual = Result { try made(nodes: 16, runs: 3) }

  private static func made(
    seed: UInt64 = 1,
    nodes: Int,
    runs: Int = 1,
    real: Report.RealRunner = PageTests.invented
  ) throws -> (page: String, outcome: Outcome) {
    let folder = try TemporaryFolder()
    var options = Options(scenario: .report)
    options.pagePath = "\(folder.path)/page.html"
    options.givenNodes = nodes
    options.givenRuns = runs
    options.givenSeed = seed
    let measurement = Measurement(
      options: options,
      progress: Progress(isTerminal: false, write: { _ in })
    )
    let outcome = try Report.run(measurement, real: real)
    return (try readFile(options.pagePath), outcome)
  }

  /// Returns the page without its metadata, such as the date and the machine.
  private func body(_ page: String) -> String {
    page.split(separator: "\n").filter { !$0.hasPrefix("<dt>") }.joined(separator: "\n")
  }

  @Test(.slow) func `the page is well-formed and self-contained, and has every plot`() throws {
    let (page, outcome) = try Self.usual.get()
    #expect(outcome.failures.isEmpty, "\(outcome.failures)")
    #expect(Markup.complaint(page) == nil)
    for word in ["http", "<script", "src=", "url(", "@import", "<link"] {
      #expect(!page.contains(word), "\(word)")
    }
    for name in Self.names {
      #expect(page.contains("<figure id=\"\(name)\">"), "\(name)")
      #expect(page.contains("<title id=\"\(name)-title\">"), "\(name)")
      #expect(page.contains("<desc id=\"\(name)-text\">"), "\(name)")
    }
    let figures = Markup.parts(page, between: "<figure", and: "</figure>")
    #expect(figures.count == Self.names.count)
    for figure in figures {
      for part in ["<h3>", "class=\"name\"", "class=\"legend\"", "<pre>swift run -c release eval "]
      {
        #expect(figure.contains(part), "\(part)")
      }
    }
    #expect(page.contains(Baseline.source))
    #expect(page.contains("<dt>seed</dt><dd>1</dd>") && page.contains("<dt>kernel</dt>"))
    #expect(page.contains("prefers-color-scheme: dark") && page.contains("@media print"))
  }

  @Test(.slow) func `the plotted points match the measured results`() throws {
    let (page, outcome) = try Self.usual.get()
    guard case .array(let rows)? = outcome.figures.first(where: { $0.name == "losses" })?.value
    else {
      Issue.record("no losses in \(outcome.figures)")
      return
    }
    let figure = try #require(
      Markup.parts(page, between: "<figure id=\"spread-by-loss\"", and: "</figure>").first
    )
    for (row, name) in rows.flatMap({ [($0, "p50"), ($0, "p99")] }) {
      guard case .number(let loss)? = row.member("loss"),
        case .number(let time)? = row.member("propagation_ms")?.member(name)
      else {
        Issue.record("no \(name) in \(row.text)")
        continue
      }
      let told =
        "Grapevine, \(name) · % of packets lost: \(PageText.number(loss * 100)) · "
        + "ms until all have it: "
      #expect(figure.contains("\(told)\(PageText.number(time))</title>"), "\(row.text)")
    }
    // The stub reports 16 KiB for 16 nodes.
    #expect(page.contains("Grapevine · nodes: 16 · KiB per node: 16</title>"))
    let bytes = PageText.number(try #require(Baseline.traffic.first).value)
    #expect(page.contains("memberlist · nodes: 64 · bytes/s per node: \(bytes)</title>"))
  }

  @Test(.slow) func `apart from its metadata, the page is determined by the seed`()
    throws
  {
    let first = try Self.made(nodes: 4)
    #expect(body(try Self.made(nodes: 4).page) == body(first.page))
    #expect(body(try Self.made(seed: 2, nodes: 4).page) != body(first.page))
  }

  @Test(.slow) func `a failed measurement is reported on the page, which still has every plot`()
    throws
  {
    let (page, outcome) = try Self.made(nodes: 16) { _, _ in
      throw CommandError("no sockets <here>")
    }
    #expect(outcome.failures.count == 2)
    #expect(page.contains("no sockets &lt;here&gt;"))
    #expect(Markup.complaint(page) == nil)
    #expect(Markup.parts(page, between: "<figure", and: "</figure>").count == Self.names.count)
  }

  @Test(.slow) func `a cluster below the smallest standard size still gets a page`() throws {
    let (page, outcome) = try Self.made(nodes: 4)
    #expect(outcome.failures.isEmpty)
    #expect(Markup.complaint(page) == nil)
  }

  @Test func `an unwritable path fails before anything is measured`() {
    var options = Options(scenario: .report)
    options.pagePath = "/nowhere/page.html"
    let measurement = Measurement(
      options: options,
      progress: Progress(isTerminal: false, write: { _ in })
    )
    #expect(throws: CommandError.self) {
      try Report.run(
        measurement,
        real: { _, _ in
          Issue.record("something was measured")
          return Outcome()
        }
      )
    }
  }

  @Test func `plot styles differ in color, and also in their dashes or markers`() {
    let systems = System.allCases.map { Plot.Style.of($0) }
    #expect(Set(systems.map(\.color)).count == systems.count)
    #expect(Set(systems.map(\.mark)).count == systems.count)
    #expect(systems.allSatisfy { $0.color != Plot.Style.ours().color && !$0.isOurs })
    let ours = (0..<5).map { Plot.Style.ours($0) }
    #expect(Set(ours.map(\.color)).count == 5 && Set(ours.map(\.dash)).count == 5)
  }

  @Test func `dates are formatted in UTC`() {
    #expect(MachineInfo.date(0) == "1970-01-01 00:00 UTC")
    #expect(MachineInfo.date(1_795_300_265) == "2026-11-21 22:31 UTC")
  }
}

/// A minimal HTML parser, sufficient for the report.
private enum Markup {
  /// Returns the first error in the page's tags, or nil if they are properly nested.
  static func complaint(_ page: String) -> String? {
    var open: [Substring] = []
    var rest = page[...]
    while let begin = rest.firstIndex(of: "<") {
      if rest[..<begin].contains(">") && open.last != "style" { return "> in a text" }
      guard let end = rest[begin...].firstIndex(of: ">") else { return "an open tag" }
      let tag = rest[rest.index(after: begin)..<end]
      rest = rest[rest.index(after: end)...]
      if tag.hasPrefix("!") { continue }
      if tag.contains("<") { return "< in \(tag)" }
      if tag.count(where: { $0 == "\"" }) % 2 == 1 { return "an open quote in \(tag)" }
      let name = tag.drop { $0 == "/" }.prefix { $0 != " " && $0 != "/" }
      if tag.hasPrefix("/") {
        guard open.popLast() == name else { return "\(name) closes what is not open" }
      } else if !tag.hasSuffix("/") {
        open.append(name)
      }
    }
    return open.isEmpty ? nil : "open at the end: \(open)"
  }

  static func parts(_ page: String, between begin: String, and end: String) -> [String] {
    var parts: [String] = []
    var current: [Substring]?
    for line in page.split(separator: "\n") {
      if line.contains(begin) { current = [] }
      current?.append(line)
      if line.contains(end), let lines = current {
        parts.append(lines.joined(separator: "\n"))
        current = nil
      }
    }
    return parts
  }
}
