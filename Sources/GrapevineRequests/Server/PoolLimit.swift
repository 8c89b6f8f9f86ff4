import GrapevineCore

/// Limits the handlers after ``PoolEvidence`` has found that they time out in a queue.
///
/// The limit grows in rounds, and shrinks only if more handlers have done worse. So it can't hold
/// back a service that has recovered.
struct PoolLimit: Sendable {
  /// The handlers that started within an eighth of the timeout.
  private struct Round {
    var closesAt: Instant = .never
    var open: Set<Int> = []
    var counts: (started: Int, timedOut: Int, peak: Int) = (0, 0, 1)
    var slowest: TimeAmount = .nanoseconds(1)
  }

  /// The most handlers that should work at once.
  private(set) var count: Int
  /// The timeout of the calls that have shown the queue.
  private let timeout: TimeAmount
  private var round: Round = Round()
  /// The slowest handlers of the last two rounds; one round has too few to show a trend.
  private var previousSlowest: (TimeAmount, TimeAmount) = (.zero, .zero)
  private let expiresAt: Instant
  private var isNeededUntil: Instant

  private static var minimum: Int { 2 }
  /// The most that a round multiplies the limit by.
  private static var growthLimit: Int { 8 }
  /// The number of timeouts after which the queue has to be found again.
  private static var lifetime: Int { 30 }

  init(count: Int, timeout: TimeAmount, now: Instant) {
    (self.count, self.timeout) = (count, timeout)
    expiresAt = now.advanced(by: Self.lifetime * timeout)
    isNeededUntil = now.advanced(by: 2 * timeout)
  }

  /// When the limit ends, unless calls go on failing.
  var endsAt: Instant { min(expiresAt, isNeededUntil) }

  /// Returns whether a waiting call has enough time left for a handler that this limit allows.
  func admits(_ call: IncomingCall, now: Instant) -> Bool {
    now.since(call.receivedAt) <= max(call.timeout, timeout).quarter
  }

  mutating func recordRefusal(now: Instant) { isNeededUntil = now.advanced(by: 2 * timeout) }

  mutating func recordStart(of job: Job, concurrency: Int, now: Instant) {
    endRoundIfDone(now: now)
    // A long poll would hold up the round.
    guard job.call.timeout <= 2 * timeout, now < round.closesAt else { return }
    round.closesAt = min(round.closesAt, now.advanced(by: timeout.eighth))
    round.open.insert(job.number)
    round.counts.started += 1
    round.counts.peak = max(round.counts.peak, concurrency + 1)
  }

  /// Records that a handler has returned, has timed out, or only waits.
  mutating func recordEnd(of request: OpenRequest, hasTimedOut: Bool, now: Instant) {
    guard round.open.remove(request.job.number) != nil else { return }
    if request.isWorking, case let time = now.since(request.startedAt) {
      round.slowest = max(round.slowest, time)
      if hasTimedOut, time > timeout.half { round.counts.timedOut += 1 }
    }
    endRoundIfDone(now: now)
  }

  private mutating func endRoundIfDone(now: Instant) {
    guard round.open.isEmpty, now >= round.closesAt else { return }
    let (slowest, counts) = (round.slowest, exchange(&round, with: Round()).counts)
    let least = min(previousSlowest.0, previousSlowest.1)
    let isSlower = slowest > least + least.tenth
    previousSlowest = (previousSlowest.1, slowest)
    if 8 * counts.timedOut > counts.started {
      count = max(Self.minimum, count / 2)
    } else if isSlower, slowest > timeout.half {
      count = max(Self.minimum, count * 4 / 5)
    } else {
      // Even if all of their time was a queue, so many handlers would take half of the timeout.
      let safeCount = Int(clamping: timeout.half * counts.peak / slowest)
      count = max(count, (counts.peak * 5 + 3) / 4, min(safeCount, Self.growthLimit * counts.peak))
    }
  }
}
