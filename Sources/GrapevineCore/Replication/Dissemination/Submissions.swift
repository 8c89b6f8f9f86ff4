/// Tracks the changes that this node has sent to collectors, until they come back in a push.
struct Submissions: Sendable {
  struct Submission: Sendable {
    let base: Version
    let end: Version
    let sentAt: Instant
    /// Whether the submission repeats one that didn't come back.
    let isRepeated: Bool
    /// The number of packets that haven't come back.
    var packetCount: Int
  }

  /// The open submissions, oldest first.
  private var open: [Submission] = []
  /// How long a change takes to come back, at worst; nil until one has.
  private var roundTrip: TimeAmount?
  private var postponedAt: Instant = .zero

  /// The maximum number of open submissions; heartbeats repair the loss of further ones.
  static var limit: Int { 128 }

  var count: Int { open.count }

  /// Returns when the oldest submission counts as lost.
  @inline(__always)
  func dueAt(_ node: borrowing LocalNode) -> Instant {
    guard let oldest = open.first else { return .never }
    return max(oldest.sentAt, postponedAt).advanced(by: timeout(node))
  }

  /// Returns the number of packets that are probably lost, once the oldest submission is due.
  func overduePacketCount(_ node: borrowing LocalNode) -> Int {
    guard node.clock >= dueAt(node) else { return 0 }
    let limit = node.clock - timeout(node).half
    return open.reduce(0) { $1.sentAt <= limit ? $0 + $1.packetCount : $0 }
  }

  private func timeout(_ node: borrowing LocalNode) -> TimeAmount {
    min(2 * (roundTrip ?? node.interval.half) + 2 * Collector.delay, 4 * node.responseTimeout)
  }

  /// Restarts the timeout if the oldest submission is younger than `age`.
  mutating func postpone(upTo age: TimeAmount, _ node: borrowing LocalNode) {
    if let oldest = open.first, node.clock.since(oldest.sentAt) < age { postponedAt = node.clock }
  }

  mutating func add(_ submission: Submission) {
    if open.count < Self.limit { open.append(submission) }
  }

  /// Records that a push has brought back one of this node's sections.
  mutating func confirm(end: Version, now: Instant) {
    guard let index = open.firstIndex(where: { $0.end == end }) else {
      // The section was given up on too early.
      return roundTrip = roundTrip.map { $0 + $0.eighth }
    }
    open[index].packetCount -= 1
    guard open[index].packetCount == 0 else { return }
    let elapsed = now.since(open.remove(at: index).sentAt)
    roundTrip = max(elapsed, roundTrip.map { $0.eighth * 7 + elapsed.eighth } ?? .zero)
  }

  /// Gives up on all submissions, and returns the oldest.
  mutating func removeAll() -> Submission? {
    defer { open = [] }
    return open.first
  }
}
