/// Counts the pings to an overdue member and their answers, to tell operators what its path does.
///
/// Late heartbeats alone say little: the member may stall, or have another interval.
struct PingCounts: Sendable {
  private var lastLossAt: Instant = .zero
  private var sent: UInt8 = 0
  private var answered: UInt8 = 0
  private var lost: UInt8 = 0
  /// How often pings were lost between two acks; an outage counts once.
  private var gapCount: UInt8 = 0
  private var hasNewAck: Bool = false
  /// The probes that a stream has answered since the last heartbeat or ack.
  private var streamCount: UInt8 = 0

  /// The intervals without a loss after which the counts start again.
  private static var span: Int { 50 }
  /// The number of gaps, or of answers by stream, that is no accident.
  private static var threshold: UInt8 { 4 }

  var showsOnlyStreams: Bool { streamCount == Self.threshold }

  func showsLoss(now: Instant, interval: TimeAmount) -> Bool {
    gapCount >= Self.threshold && lost >= max(2 * Self.threshold, sent / 4)
      && now.since(lastLossAt) < Self.span * interval
  }

  mutating func recordPing(now: Instant, interval: TimeAmount) {
    if now.since(lastLossAt) >= Self.span * interval {
      (sent, answered, lost, gapCount, lastLossAt) = (0, 0, 0, 0, now)
    }
    if exchange(&hasNewAck, with: false), sent - answered > lost {
      (lost, gapCount, lastLossAt) = (sent - answered, min(gapCount + 1, Self.threshold), now)
    }
    if sent == .max { (sent, answered, lost) = (sent / 2, answered / 2, lost / 2) }
    sent += 1
  }

  mutating func recordAck() {
    if answered < sent { answered += 1 }
    (lost, hasNewAck, streamCount) = (min(lost, sent - answered), true, 0)
  }

  mutating func recordHeartbeat() { streamCount = 0 }

  /// Returns whether this answer has shown that only streams get through.
  mutating func recordStreamAnswer() -> Bool {
    guard !showsOnlyStreams, gapCount < Self.threshold / 2 else { return false }
    streamCount += 1
    return showsOnlyStreams
  }
}
