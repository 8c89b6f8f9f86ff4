/// Estimates the average round-trip time to a member, and the queueing delay of each sample.
package struct PathDelay: Sendable {
  /// A round-trip measurement, ordered by the time that it spent in queues.
  package struct Sample: Comparable {
    var total = TimeAmount.zero
    var queueing = TimeAmount.zero

    package static func < (first: Sample, second: Sample) -> Bool {
      first.queueing < second.queueing
    }
  }

  /// The smoothed round-trip time, or nil before the first reply.
  private(set) var average: TimeAmount?
  private var minimum: (current: TimeAmount, previous: TimeAmount) = (.max, .max)
  private var periodEnd = Instant.zero
  private var latest: TimeAmount = .zero
  /// The estimated jitter, and when that estimate expires.
  private var jitter: (time: TimeAmount, endsAt: Instant) = (.zero, .zero)

  /// The period over which the minimum round trip is tracked.
  ///
  /// After two periods, a new route or a standing queue from other traffic becomes the baseline.
  static var period: TimeAmount { .seconds(5) }

  package init() {}

  /// The last round trip, and the shortest recent one.
  var times: (latest: TimeAmount, shortest: TimeAmount) {
    (latest, min(minimum.current, minimum.previous))
  }

  @discardableResult
  package mutating func add(_ time: TimeAmount, at now: Instant) -> Sample {
    average = average.map { (7 * $0 + time) / 8 } ?? time
    if now >= periodEnd {
      (minimum, periodEnd) = ((.max, minimum.current), now.advanced(by: Self.period))
    }
    minimum.current = min(minimum.current, time)
    latest = time
    let base = times.shortest + (now < jitter.endsAt ? jitter.time : .zero)
    return Sample(total: time, queueing: time - min(base, time))
  }

  /// Records the round trip of a poll that a later one has overtaken, which no queue allows.
  package mutating func addOvertaken(_ time: TimeAmount, at now: Instant) {
    let excess = max(time - min(latest, time), now < jitter.endsAt ? jitter.time : .zero)
    // The limit keeps a long queue visible on a path that also reorders.
    jitter = (min(excess, average?.half ?? .zero), now.advanced(by: 2 * Self.period))
  }
}
