import GrapevineCore
import Testing

@testable import EvalScenarios

/// Tests of how staleness is tracked, summarized and plotted.
@Suite struct StalenessTests {
  private func time(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

  /// Returns a tracker for the observers 0 and 1, to which node 0 has written `keys` 10 ms apart.
  private func staleness(_ keys: String...) -> Staleness {
    var staleness = Staleness(observers: [0, 1], from: .zero, slice: .milliseconds(10))
    for (index, key) in keys.enumerated() {
      let (time, version) = (time(index * 10), Version(index + 1))
      staleness.add(.init(time: time, node: 0, key: key, version: version, size: 12), of: "a")
    }
    return staleness
  }

  @Test func `a later value covers the earlier writes of its key, and is one update`() {
    var staleness = staleness("x", "x", "x")
    staleness.record((time(25), 1, "a", "x", 2))
    staleness.record((time(26), 1, "a", "x", 2))
    staleness.record((time(32), 1, "a", "x", 3))
    staleness.finish(at: time(45))
    #expect(staleness.histogram.percentiles == Percentiles([25, 15, 12]))
    #expect(staleness.updateSize == 24)
    #expect(staleness.missingCount == 0)
    #expect(staleness.oldestAges == [10, 20, 25, 12, 0])
  }

  @Test func `a write stays stale when only another key or another member's key arrives`() {
    var staleness = staleness("x", "y")
    staleness.record((time(11), 1, "a", "y", 2))
    staleness.record((time(12), 1, "b", "x", 2))
    staleness.finish(at: time(35))
    #expect(staleness.histogram.percentiles == Percentiles([1, 35]))
    #expect(staleness.missingCount == 1)
    #expect(staleness.oldestAges == [10, 20, 30, 35])
  }

  @Test func `a histogram's percentiles are less than 1 percent above the exact ones`() throws {
    var histogram = Histogram()
    #expect(histogram.percentiles == nil)
    let times = (0..<5_000).map { UInt64($0 * $0 * $0) }
    for time in times { histogram.add(.nanoseconds(time)) }
    let exact = try #require(Percentiles(times.map { Double($0) / 1e6 }))
    let found = try #require(histogram.percentiles)
    #expect(exact.p50..<exact.p50 * 1.01 ~= found.p50)
    #expect(exact.p99..<exact.p99 * 1.01 ~= found.p99)
    #expect(found.max == exact.max)
  }

  @Test func `the plot keeps a short peak, and marks the end of the writes`() {
    var ages = [Double](repeating: 0, count: 144)
    ages[3] = 20_000
    let lines = StalenessPlot.lines(ages, slice: 100, busyCount: 72)
    #expect(lines[0].contains("in s "))
    #expect(lines[1].hasPrefix("20.0 │ █ "))
    #expect(Array(lines[11]).firstIndex(of: "┴") == 6 + 36)
    #expect(lines[12].hasSuffix("14400 ms"))
    #expect(lines.allSatisfy { $0.count <= 80 })
  }
}
