import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine

@Suite struct ReportTests {
  @Test func `percentiles use the nearest-rank method`() {
    let hundred = Percentiles((1...100).reversed().map(Double.init))
    #expect(hundred?.p50 == 50)
    #expect(hundred?.p95 == 95)
    #expect(hundred?.p99 == 99)
    #expect(hundred?.max == 100)
    let three = Percentiles([30, 10, 20])
    #expect(three?.p50 == 20)
    #expect(three?.p95 == 30)
    let one = Percentiles([7])
    #expect(one?.p50 == 7 && one?.max == 7)
    #expect(Percentiles([]) == nil)
  }

  @Test func `the line of problems names at most three`() {
    #expect(Measurement.problemLines([]).isEmpty)
    #expect(
      Measurement.problemLines(["a", "b", "c", "d", "e"])
        == ["problems during the runs: a; b; c; and 2 more"]
    )
  }

  @Test func `the text plot reaches 100 percent at its right edge`() {
    let lines = SharePlot.lines((1...64).map { Double($0) * 10 }, of: 64)
    #expect(lines.count == 12)
    #expect(lines.allSatisfy { $0.count <= 80 })
    #expect(lines[0].hasSuffix("█"))
    #expect(lines[9].hasPrefix("     │ ") || lines[9].hasPrefix("     │▁"))
    #expect(lines[11].hasSuffix("640.0 ms"))
  }

  @Test func `nodes that were never reached keep the text plot below 100 percent`() {
    let lines = SharePlot.lines([1, 2], of: 4)
    #expect(!lines[0].contains("█"))
    #expect(lines[5].hasSuffix("█"))
    #expect(SharePlot.lines([], of: 4) == ["(no node was reached)"])
    #expect(SharePlot.lines([0, 0], of: 2)[0].hasSuffix("█"))
  }

  @Test func `percentiles are written as a JSON object, or as null without samples`() {
    #expect(Percentiles([1.5]).json.line == #"{"p50": 1.5, "p95": 1.5, "p99": 1.5, "max": 1.5}"#)
    #expect(Percentiles([]).json.text == "null")
  }

  @Test func `progress is silent for two seconds, then rewrites one line of a terminal`() {
    let screen = Screen()
    let progress = Progress(isTerminal: true, clock: { screen.now }, write: screen.write)
    progress.report("one")
    screen.now = Instant.zero + .milliseconds(1_999)
    progress.report("two")
    #expect(screen.text.isEmpty)
    screen.now = Instant.zero + .seconds(2)
    progress.report("three")
    screen.now = Instant.zero + .milliseconds(2_050)
    progress.report("four")
    #expect(screen.text == "\r\u{1B}[Kthree")
    progress.finish()
    progress.finish()
    #expect(screen.text == "\r\u{1B}[Kthree\r\u{1B}[K")
  }

  @Test func `without a terminal, progress prints a line every ten seconds`() {
    let screen = Screen()
    let progress = Progress(isTerminal: false, clock: { screen.now }, write: screen.write)
    for second in 0...13 {
      screen.now = Instant.zero + .seconds(second)
      progress.report("at \(second)")
    }
    progress.finish()
    #expect(screen.text == "at 2\nat 12\n")
  }

  /// A fake clock and terminal.
  private final class Screen {
    var now = Instant.zero
    var text = ""

    func write(_ text: String) {
      self.text += text
    }
  }
}
