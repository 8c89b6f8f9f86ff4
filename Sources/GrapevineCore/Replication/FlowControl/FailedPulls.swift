/// Tells a broken path from a full link, by the pulls whose answers were lost.
///
/// A full link loses some answers of every peer. A broken path loses all answers of one peer, or
/// all large packets.
struct FailedPulls: Sendable {
  /// The peers whose last pull has timed out, oldest first.
  private var silent: [MemberKey] = []
  /// The lost answers since the last one that brought an update.
  private var streak: (count: Int, start: Instant, end: Instant) = (0, .zero, .zero)
  /// The peer of the first of those answers, until another peer's answer is lost too.
  private var onlyPeer: MemberKey?
  /// The members in the first of those pulls that may still have changes.
  private var unanswered: [MemberKey] = []

  /// The number of lost answers, and their least duration, that show that packets don't arrive.
  private static var stuck: (count: Int, time: TimeAmount) { (4, .seconds(2)) }
  /// The time without a lost answer after which a streak ends.
  private static var streakPause: TimeAmount { .seconds(10) }

  /// Returns whether the peer is likely to answer, so that its silence would show a full link.
  func isResponsive(_ peer: MemberKey, _ members: MemberTable) -> Bool {
    !silent.contains(peer) && members.isLive(peer)
  }

  /// Records whether any packet of a peer's answer has arrived.
  mutating func record(_ peer: MemberKey, isSilent: Bool) {
    silent.removeAll { $0 == peer }
    if isSilent { silent = silent.suffix(LinkMonitor.neighborLimit - 1) + [peer] }
  }

  mutating func recordProgress() { streak.count = 0 }

  /// Records a whole answer without changes; a sole writer gets no other answers to its sweep.
  mutating func recordUnchanged(_ members: [MemberKey]) {
    unanswered.removeAll(where: members.contains)
    if unanswered.isEmpty { streak.count = 0 }
  }

  /// Records an answer that losses have made useless, and returns whether to try a stream.
  mutating func recordLoss(of plan: Pulls.Plan, _ node: borrowing LocalNode) -> Bool {
    // A stream fills the link, and so causes losses itself.
    guard !node.streams.contains(where: { $0.purpose == .sync }) else {
      streak.count = 0
      return false
    }
    let (now, peer) = (node.clock, plan.peer)
    if streak.count == 0 || now.since(streak.end) > Self.streakPause {
      (streak, onlyPeer, unanswered) = ((0, now, now), peer, plan.members)
    }
    (streak.count, streak.end) = (streak.count + 1, now)
    if peer != onlyPeer { onlyPeer = nil }
    // If only one peer fails, its link may be full, and other peers can bring its changes.
    guard onlyPeer == nil || node.members.liveCount == 2 else { return false }
    return streak.count >= Self.stuck.count && now.since(streak.start) >= Self.stuck.time
  }
}
