/// The congestion state and the waiting channels for one member, or for this node's own link.
struct Path: Sendable {
  /// A channel that is waiting to send to `destination`.
  struct Waiter: Hashable {
    let channel: ChannelID
    let destination: Destination
  }

  var window = CongestionWindow()
  var delay = PathDelay()
  /// The time of the first poll since the last reply.
  private var silentSince = Instant.never
  /// The number of poll rounds since the last reply.
  private var roundCount = 0
  private var roundEnd = Instant.zero
  /// The time at which one more packet may bypass a full window, in case all replies were lost.
  private(set) var retryAt = Instant.zero
  private var waiters = Queue<Waiter>()
  private var waiting: Set<Waiter> = []

  private static var retryDelayRange: ClosedRange<TimeAmount> { .milliseconds(5) ... .seconds(1) }
  /// The round-trip time assumed for a member that hasn't replied yet.
  private static var assumedRoundTrip: TimeAmount { .milliseconds(25) }

  var hasWaiters: Bool { !waiters.isEmpty }

  func canSend(at now: Instant) -> Bool { window.hasCapacity || now >= retryAt }
  func silenceDuration(at now: Instant) -> TimeAmount { now.since(silentSince) }

  /// Returns how long `count` small packets take to send on a full link.
  func transmissionTime(forPackets count: Int) -> TimeAmount {
    window.transmissionTime(forPackets: count, roundTrip: delay.average ?? .zero)
  }

  mutating func enqueue(_ waiter: Waiter) {
    if waiting.insert(waiter).inserted { waiters.append(waiter) }
  }

  mutating func dequeue() -> Waiter? {
    waiting.releaseSpareCapacity()
    return waiters.next().flatMap { waiting.remove($0) }
  }

  mutating func recordPackets(_ count: Int, ofSize size: Int, at now: Instant) {
    window.recordPackets(count, ofSize: size)
    let time = max(2 * (delay.average ?? Self.assumedRoundTrip), silenceDuration(at: now) / 2)
    retryAt = now.advanced(
      by: min(max(time, Self.retryDelayRange.lowerBound), Self.retryDelayRange.upperBound)
    )
  }

  /// Records a poll, and returns the number of unanswered rounds, or nil unless a new round starts.
  @discardableResult
  mutating func recordPoll(_ clock: Instant, roundTime: TimeAmount) -> Int? {
    window.recordPoll(clock)
    silentSince = min(silentSince, clock)
    guard clock >= roundEnd else { return nil }
    roundEnd = clock.advanced(by: roundTime)
    roundCount += 1
    return roundCount - 1
  }

  mutating func recordReply() { (silentSince, roundCount) = (.never, 0) }
}
