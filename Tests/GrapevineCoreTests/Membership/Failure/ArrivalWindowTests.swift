import Glibc
import GrapevineCore
import Testing

/// Compares the window of heartbeat gaps with a naive floating-point model.
struct ArrivalWindowTests {
  private static let interval = TimeAmount.milliseconds(512)

  private struct NaiveWindow {
    let limit: Int
    let gapLimit: Int
    /// The gaps, measured in intervals.
    var gaps: [Double] = []

    mutating func add(_ gap: TimeAmount) {
      gaps.append(min(Double(gap.nanoseconds) / Double(interval.nanoseconds), Double(gapLimit)))
      if gaps.count > limit { gaps.removeFirst() }
    }

    func gap(phi: Int) -> Double {
      let count = Double(gaps.count)
      let mean = gaps.isEmpty ? 0 : gaps.reduce(0, +) / count
      let variance =
        gaps.isEmpty ? 0 : gaps.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / count
      let floor = gaps.count < ArrivalWindow.warmUpCount ? 0.5 : 0.25
      let deviation = max(floor, variance.squareRoot())
      let gap = max(1, mean) + deviation * PhiAccrualTests.deviations(phi: phi)
      return min(gap, Double(gapLimit)) * Double(interval.nanoseconds)
    }

    var missedCount: Int {
      gaps.reduce(0) { $0 + max(0, Int(($1 + 0.5).rounded(.down)) - 1) }
    }
  }

  @Test func `the silence allowed for a phi follows the normal distribution of recent gaps`() {
    for seed in 0..<200 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      let limit = 4 + random.index(70)
      let gapLimit = 3 + random.index(30)
      var window = ArrivalWindow(limit: limit, gapLimit: gapLimit)
      var naive = NaiveWindow(limit: limit, gapLimit: gapLimit)
      let spread = .nanoseconds(1) + random.time(below: 6 * Self.interval)
      for count in 0..<(2 * limit) {
        let phi = 1 + random.index(64)
        let held = Double(window.gap(phi: phi, interval: Self.interval).nanoseconds)
        let expected = naive.gap(phi: phi)
        let unit = Double(Self.interval.nanoseconds) / Double(ArrivalWindow.unit)
        // Mean, deviation and gap are each rounded to whole units.
        let tolerance = unit * (4 + 4 * PhiAccrualTests.deviations(phi: phi))
        #expect(
          abs(held - expected) <= tolerance,
          "seed \(seed), \(count) gaps, phi \(phi): \(held) for \(expected)"
        )
        let gap = Self.interval.half + random.time(below: spread)
        window.add(gap, interval: Self.interval)
        naive.add(gap)
        #expect(window.count == naive.gaps.count)
      }
    }
  }

  @Test func `missed heartbeats are counted from the lengths of the gaps`() {
    for seed in 0..<50 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var window = ArrivalWindow(limit: 16, gapLimit: 20)
      var naive = NaiveWindow(limit: 16, gapLimit: 20)
      let unit = Self.interval / Int(ArrivalWindow.unit)
      for _ in 0..<60 {
        let gap = Int(random.below(25 * ArrivalWindow.unit)) * unit
        window.add(gap, interval: Self.interval)
        naive.add(gap)
        #expect(window.missedCount == naive.missedCount, "seed \(seed)")
      }
    }
  }

  @Test func `a window with few samples assumes a larger deviation`() {
    var window = ArrivalWindow(limit: 64, gapLimit: 20)
    let sure = Self.gap(0.25)
    let cautious = Self.gap(0.5)
    #expect(Self.isClose(window.gap(phi: 8, interval: Self.interval), cautious))
    for _ in 0..<(ArrivalWindow.warmUpCount - 1) {
      window.add(Self.interval, interval: Self.interval)
      #expect(Self.isClose(window.gap(phi: 8, interval: Self.interval), cautious))
    }
    window.add(Self.interval, interval: Self.interval)
    #expect(Self.isClose(window.gap(phi: 8, interval: Self.interval), sure))
  }

  /// The gap at which phi reaches 8, given a standard deviation of `part` intervals.
  private static func gap(_ part: Double) -> Double {
    Double(interval.nanoseconds) * (1 + part * PhiAccrualTests.deviations(phi: 8))
  }

  private static func isClose(_ held: TimeAmount, _ expected: Double) -> Bool {
    abs(Double(held.nanoseconds) - expected) < Double(interval.nanoseconds) / 100
  }

  @Test func `faster heartbeats do not shorten the allowed silence`() {
    var fast = ArrivalWindow(limit: 64, gapLimit: 20)
    var usual = fast
    for _ in 0..<64 {
      fast.add(Self.interval / 3, interval: Self.interval)
      usual.add(Self.interval, interval: Self.interval)
    }
    let gap = usual.gap(phi: 8, interval: Self.interval)
    #expect(fast.gap(phi: 8, interval: Self.interval) == gap)
  }

  @Test func `gaps that have left the window no longer count`() {
    var window = ArrivalWindow(limit: 10, gapLimit: 20)
    var fresh = window
    for _ in 0..<10 { window.add(9 * Self.interval, interval: Self.interval) }
    #expect(window.missedCount == 80)
    for _ in 0..<10 {
      window.add(Self.interval, interval: Self.interval)
      fresh.add(Self.interval, interval: Self.interval)
    }
    #expect(window.missedCount == 0 && window.count == 10)
    for phi in [1, 8, 64] {
      let gap = fresh.gap(phi: phi, interval: Self.interval)
      #expect(window.gap(phi: phi, interval: Self.interval) == gap)
    }
  }

  @Test func `gaps are capped at the limit, even for extreme input`() {
    for gapLimit in [3, 20, 1_000] {
      for interval in [TimeAmount.milliseconds(10), .milliseconds(500), .seconds(3_600)] {
        var window = ArrivalWindow(limit: 1_024, gapLimit: gapLimit)
        for gap in [TimeAmount.max, .max, 5_000 * interval, .zero] {
          for _ in 0..<1_024 { window.add(gap, interval: interval) }
          for phi in [1, 8, 64, .max] {
            #expect(window.gap(phi: phi, interval: interval) <= gapLimit * interval)
          }
          #expect(gap == .zero || window.missedCount == 1_024 * (gapLimit - 1))
        }
        #expect(window.missedCount == 0)
      }
    }
  }

  @Test func `an interval of zero or the maximum does not trap`() {
    var window = ArrivalWindow(limit: 4, gapLimit: 3)
    window.add(.nanoseconds(1), interval: .zero)
    #expect(window.gap(phi: 8, interval: .zero) == .zero)
    #expect(window.gap(phi: 8, interval: .max) == .max)
  }
}
