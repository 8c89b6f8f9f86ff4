/// The way to one member, or out of this node: its window, and the channels that wait for room.
struct Path: Sendable {
  /// A channel that has something for a member, or for all.
  struct Turn: Hashable {
    let channel: ChannelID
    let member: MemberKey?
  }

  var window = CongestionWindow()
  var delay = PathDelay()
  /// When the first poll was sent since the last answer.
  private var silentSince = Instant.never
  /// The rounds of polls since the last answer, and when the next one begins.
  private var roundCount = 0
  private var roundEnd = Instant.zero
  /// When one more packet may pass the full window, in case all answers were lost.
  private(set) var retryAt = Instant.zero
  private var turns = Queue<Turn>()
  private var waiting: Set<Turn> = []

  private static var retryTimes: ClosedRange<UInt64> { 5_000_000...1_000_000_000 }
  /// The round trip of a member that hasn't answered yet.
  private static var assumedRoundTrip: UInt64 { 25_000_000 }

  var hasWaiters: Bool { !turns.isEmpty }

  func isOpen(at now: Instant) -> Bool { window.hasRoom || now >= retryAt }
  func silence(at now: Instant) -> UInt64 { now.since(silentSince) }

  /// How long `count` small packets take if the link is full.
  func time(forPackets count: Int) -> UInt64 {
    window.time(forPackets: count, roundTrip: delay.average ?? 0)
  }

  mutating func enqueue(_ turn: Turn) {
    if waiting.insert(turn).inserted { turns.append(turn) }
  }

  mutating func dequeue() -> Turn? {
    turns.next().flatMap { waiting.remove($0) }
  }

  mutating func recordPackets(_ count: Int, ofSize size: Int, at now: Instant) {
    window.recordPackets(count, ofSize: size)
    let time = max(2 * (delay.average ?? Self.assumedRoundTrip), silence(at: now) / 2)
    retryAt = now.advanced(
      by: min(max(time, Self.retryTimes.lowerBound), Self.retryTimes.upperBound)
    )
  }

  /// Records a poll; returns the number of unanswered rounds if it begins a new round.
  @discardableResult
  mutating func recordPoll(_ clock: Instant, roundTime: UInt64) -> Int? {
    window.recordPoll(clock)
    silentSince = min(silentSince, clock)
    guard clock >= roundEnd else { return nil }
    roundEnd = clock.advanced(by: roundTime)
    roundCount += 1
    return roundCount - 1
  }

  mutating func recordAnswer() { (silentSince, roundCount) = (.never, 0) }
}
