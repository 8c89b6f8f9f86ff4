/// Limits the packets that are on their way to this node in answers to its pulls.
///
/// The window shrinks when answers are lost or wait in a queue, and grows while they are full.
package struct PullWindow: Sendable {
  /// The window in sixteenths of a packet.
  private var fineSize: Int = 16 * PullRequest.windowLimit / 2
  /// The number of packets in recent answers, in sixteenths.
  private var answerSize: Int = 16
  private var roundTrip: RoundTrip = RoundTrip()
  /// The factor by which timeouts since the last answer have raised the timeout.
  private var backoff: Int = 1
  /// Whether this node is detached, and so takes every loss for a sign of a full link.
  private var isCautious: Bool = false
  /// The time before which pulls were sent that still reflect a larger window.
  private var shrunkAt: Instant = .zero

  /// The time in queues above which the window shrinks, to keep pings and locks on time.
  private static var delayLimit: TimeAmount { .milliseconds(150) }
  /// The window of a node that has just found its link full.
  private static var cautiousSize: Int { 8 }
  /// The smallest window of an attached node, whose losses may well be random.
  private static var attachedMinimum: Int { 16 }
  private static var cautiousMinimum: Int { 2 }
  private static var backoffLimit: Int { 16 }

  package init() {}

  package var size: Int { fineSize / 16 }
  /// Whether a pull has timed out since the last answer.
  var isBackingOff: Bool { backoff > 1 }
  /// The number of pulls that may be unanswered.
  var pullLimit: Int {
    let minimum = size > Self.cautiousMinimum ? 2 : 1
    return min(max(minimum, fineSize / answerSize), LinkMonitor.neighborLimit)
  }

  func timeout(for peer: MemberKey, _ link: LinkEvidence, _ node: borrowing LocalNode) -> TimeAmount
  {
    // A detached node sends no pings, and the answers to its pulls take longer than theirs.
    let peak = isCautious ? roundTrip.peak : link.roundTrip(to: peer, node)
    let expected =
      (peak ?? max(node.roundTrip, link.pathTime, .milliseconds(100))) + .milliseconds(10)
    guard isCautious || link.isLoaded(at: node.clock) else {
      return (expected + expected.quarter) * min(max(1, backoff / 2), 4)
    }
    let time = 2 * expected
    return min(time * backoff, max(time, 2 * node.responseTimeout))
  }

  /// Adapts to a node that has just detached or attached itself.
  package mutating func restart(isDetached: Bool) {
    (fineSize, isCautious) = (
      16 * (isDetached ? Self.cautiousSize : Self.attachedMinimum), isDetached
    )
    answerSize = max(16, fineSize / PullRequest.answersPerWindow)
    if isDetached { (roundTrip, backoff) = (RoundTrip(), 1) }
  }

  package mutating func recordAnswer(
    packetCount: Int,
    sentAt: Instant,
    delay: TimeAmount,
    now: Instant
  ) {
    roundTrip.record(now.since(sentAt), now: now)
    backoff = 1
    answerSize = (3 * answerSize + 16 * max(1, packetCount)) / 4
    if delay > Self.delayLimit {
      // Answers of one packet can't get smaller; their link is just slow.
      guard size > PullRequest.answersPerWindow else { return }
      shrink(toEighths: 7, sentAt: sentAt, now: now)
    } else {
      // A window's worth of answers adds one packet, or an eighth while there is hardly a queue.
      let growth = delay < Self.delayLimit.quarter ? max(16, fineSize / 8) : 16
      fineSize = min(
        fineSize + max(1, growth * 16 * packetCount / fineSize),
        16 * PullRequest.windowLimit
      )
    }
  }

  package mutating func recordLoss(sentAt: Instant, now: Instant) {
    shrink(toEighths: 6, sentAt: sentAt, now: now)
  }

  mutating func recordTimeout(sentAt: Instant, _ node: borrowing LocalNode) {
    if sentAt >= shrunkAt { backoff = min(2 * backoff, Self.backoffLimit) }
    recordLoss(sentAt: sentAt, now: node.clock)
  }

  private mutating func shrink(toEighths eighths: Int, sentAt: Instant, now: Instant) {
    guard sentAt >= shrunkAt else { return }
    let minimum = isCautious ? Self.cautiousMinimum : Self.attachedMinimum
    (fineSize, shrunkAt) = (max(fineSize * eighths / 8, 16 * minimum), now)
  }
}
