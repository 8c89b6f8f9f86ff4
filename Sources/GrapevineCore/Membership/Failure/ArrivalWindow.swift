/// A sliding window of the gaps between one member's scheduled heartbeats, from which phi is
/// computed.
///
/// Gaps are stored as fractions of the gossip interval (``unit`` per interval), so that the sums
/// stay small for any interval.
package struct ArrivalWindow: Sendable {
  package static let unit: UInt64 = 1_024
  /// The length of the warm-up in rounds, during which the minimum deviation is doubled.
  package static let warmUpCount = 8

  private let limit: Int
  private let gapLimit: UInt64
  private var gaps: [UInt32] = []
  /// The index of the oldest gap once the window is full.
  private var head = 0
  private var sum: UInt64 = 0
  private var squareSum: UInt64 = 0
  /// The number of expected heartbeats that did not arrive during these gaps.
  package private(set) var missedCount = 0

  /// Creates an empty window that stores up to `limit` gaps, each capped at `gapLimit` intervals.
  package init(limit: Int, gapLimit: Int) {
    self.limit = limit
    self.gapLimit = UInt64(gapLimit) * Self.unit
  }

  package var count: Int { gaps.count }

  /// Adds a gap, replacing the oldest one if the window is full.
  package mutating func add(_ time: TimeAmount, interval: TimeAmount) {
    let (product, overflow) = time.nanoseconds.multipliedReportingOverflow(by: Self.unit)
    let gap = overflow ? gapLimit : min(product / max(1, interval.nanoseconds), gapLimit)
    if gaps.count < limit {
      gaps.append(UInt32(gap))
    } else {
      let old = UInt64(gaps[head])
      sum -= old
      squareSum -= old * old
      missedCount -= Self.missedHeartbeats(in: old)
      gaps[head] = UInt32(gap)
      head = (head + 1) % limit
    }
    sum += gap
    squareSum += gap * gap
    missedCount += Self.missedHeartbeats(in: gap)
  }

  /// Returns the gap at which the suspicion level reaches `phi`.
  ///
  /// The mean is at least one interval. The deviation is at least a quarter of an interval, or half
  /// an interval during warm-up. Each stored gap counts as `period` rounds of warm-up.
  package func gap(phi: Int, interval: TimeAmount, period: Int = 1) -> TimeAmount {
    let (mean, deviation) = distribution(period: period)
    let units = mean + deviation * PhiAccrual.deviations(phi: phi) / 1_000
    let bounded = min(units, gapLimit)
    let (product, overflow) = bounded.multipliedReportingOverflow(by: interval.nanoseconds)
    return overflow ? .max : .nanoseconds(product / Self.unit)
  }

  /// Returns phi for a silence of the given length.
  package func phi(of silence: TimeAmount, interval: TimeAmount, period: Int = 1) -> Double {
    let (mean, deviation) = distribution(period: period)
    let units =
      Double(silence.nanoseconds) * Double(Self.unit) / Double(max(1, interval.nanoseconds))
    return PhiAccrual.phi(deviations: (units - Double(mean)) / Double(deviation))
  }

  private func distribution(period: Int) -> (mean: UInt64, deviation: UInt64) {
    var mean = Self.unit
    let isWarmingUp = count < max(2, Self.warmUpCount / period)
    var deviation = isWarmingUp ? Self.unit / 2 : Self.unit / 4
    if count > 0 {
      let samples = UInt64(count)
      mean = max(mean, sum / samples)
      let variance =
        (squareSum * samples - min(sum * sum, squareSum * samples)) / (samples * samples)
      deviation = max(deviation, UInt64(Double(variance).squareRoot()))
    }
    return (mean, deviation)
  }

  private static func missedHeartbeats(in gap: UInt64) -> Int {
    max(0, Int((gap + unit / 2) / unit) - 1)
  }
}
