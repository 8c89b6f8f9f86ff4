/// Remembers which answers to pulls were lost.
struct FailedPulls: Sendable {
  /// The peers whose last pull has timed out, oldest first.
  private var silent: [MemberKey] = []
  /// The times of the lost answers since a pull last brought something.
  private var losses: (first: Instant, last: Instant) = (.never, .zero)
  /// The number of answers in a row of which only the last, short packet has arrived.
  private var truncatedCount: Int = 0
  private var quietUntil: Instant = .zero

  /// The number of such answers that random losses don't explain.
  private static var truncatedLimit: Int { 8 }
  private static var reportPause: TimeAmount { .seconds(20) }

  func isSilent(_ peer: MemberKey) -> Bool { silent.contains(peer) }

  /// Returns whether the peer is likely to answer, so that its silence would show a full link.
  func isResponsive(_ peer: MemberKey, _ members: MemberTable) -> Bool {
    !silent.contains(peer) && members.isLive(peer)
  }

  /// Returns whether answers keep getting lost, and none brings anything.
  ///
  /// A full link loses only some of the answers. Without this rule, a loaded node behind a broken
  /// path waits nearly half a minute for updates.
  func isPathBroken(at now: Instant) -> Bool {
    losses.last.since(losses.first) >= Gap.streamDelay && now.since(losses.last) < Gap.streamDelay
  }

  mutating func record(_ outcome: Gap.Outcome, now: Instant) {
    if outcome == .progress || now.since(losses.last) > 2 * Gap.streamDelay {
      losses.first = .never
    }
    if outcome == .lost { losses = (min(losses.first, now), now) }
  }

  /// Records whether any packet of a peer's answer has arrived.
  mutating func record(_ peer: MemberKey, isSilent: Bool) {
    silent.removeAll { $0 == peer }
    if isSilent { silent = silent.suffix(LinkMonitor.neighborLimit - 1) + [peer] }
  }

  /// Records an answer of several packets, and reports a path that drops the full ones.
  mutating func record(_ peer: MemberKey, isTruncated: Bool, _ node: inout LocalNode) {
    truncatedCount = isTruncated ? truncatedCount + 1 : 0
    guard truncatedCount >= Self.truncatedLimit, node.clock >= quietUntil,
      let slot = node.members.slot(of: peer)
    else { return }
    quietUntil = node.clock.advanced(by: Self.reportPause)
    node.emit(.detail(.losesLargePackets(from: node.members.id(inSlot: slot))))
  }
}
