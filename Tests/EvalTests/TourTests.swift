import TestSupport
import Testing

@testable import EvalScenarios
@testable import eval

/// Tests of the screen that `eval` shows without arguments.
@Suite(.computing) struct TourTests {
  private func screen(latency: ClosedRange<Duration> = Tour.defaults.latency) throws -> [String] {
    let options = Tour.defaults.with { ($0.givenNodes, $0.latency) = (12, latency) }
    return try Tour(options, progress: Progress(isTerminal: false, write: { _ in })).run()
  }

  private func times(_ title: String, in lines: [String]) throws -> [Double] {
    let row = try #require(lines.first { $0.contains(title) })
    return try row.split(separator: " ").suffix(3).map { try #require(Double($0)) }
  }

  @Test func `only an empty command line starts the tour`() throws {
    #expect(try Command(arguments: [String]()) == .tour)
    #expect(try options("--seed=1").scenario == .propagate)
  }

  @Test func `the tour fits on one screen, and its times differ from node to node`() throws {
    let lines = try screen()
    #expect(lines.count < 24 && lines.allSatisfy { $0.count <= 80 })
    for title in ["an update", "packets lost", "every node writes", "a crash"] {
      let row = try times(title, in: lines)
      #expect(0 < row[0] && row[0] < row[1] && row[1] < row[2], "\(title)")
    }
    #expect(try times("packets lost", in: lines)[2] > times("an update", in: lines)[2])
  }

  @Test func `the first node has an update after one latency`() throws {
    let lines = try screen(latency: .milliseconds(7) ... .milliseconds(7))
    #expect(try times("an update", in: lines)[0] == 7)
  }
}
