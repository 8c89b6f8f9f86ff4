/// The round trips to a member: their average, and the shortest of the last seconds.
struct PathDelay: Sendable {
  /// A round trip, ordered by the part of it that was spent in queues.
  struct Sample: Comparable {
    var total: UInt64 = 0
    var queueing: UInt64 = 0

    static func < (first: Sample, second: Sample) -> Bool { first.queueing < second.queueing }
  }

  /// Nil before the first answer.
  private(set) var average: UInt64?
  private var least: (current: UInt64, previous: UInt64) = (.max, .max)
  private var periodEnd = Instant.zero

  /// After two periods, a new route or the standing queue of other traffic counts as normal.
  static var period: UInt64 { 5_000_000_000 }

  @discardableResult
  mutating func add(_ time: UInt64, at now: Instant) -> Sample {
    average = average.map { (7 * $0 + time) / 8 } ?? time
    if now >= periodEnd {
      (least, periodEnd) = ((.max, least.current), now.advanced(by: Self.period))
    }
    least.current = min(least.current, time)
    return Sample(total: time, queueing: time - min(least.current, least.previous))
  }
}
