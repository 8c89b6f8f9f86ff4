/// Estimates the average round-trip time to a member, and the queueing delay of each sample.
struct PathDelay: Sendable {
  /// A round-trip measurement, ordered by the time that it spent in queues.
  struct Sample: Comparable {
    var total: UInt64 = 0
    var queueing: UInt64 = 0

    static func < (first: Sample, second: Sample) -> Bool { first.queueing < second.queueing }
  }

  /// The smoothed round-trip time, or nil before the first reply.
  private(set) var average: UInt64?
  private var minimum: (current: UInt64, previous: UInt64) = (.max, .max)
  private var periodEnd = Instant.zero

  /// The period over which the minimum round trip is tracked.
  ///
  /// After two periods, a new route or a standing queue from other traffic becomes the baseline.
  static var period: UInt64 { 5_000_000_000 }

  @discardableResult
  mutating func add(_ time: UInt64, at now: Instant) -> Sample {
    average = average.map { (7 * $0 + time) / 8 } ?? time
    if now >= periodEnd {
      (minimum, periodEnd) = ((.max, minimum.current), now.advanced(by: Self.period))
    }
    minimum.current = min(minimum.current, time)
    return Sample(total: time, queueing: time - min(minimum.current, minimum.previous))
  }
}
