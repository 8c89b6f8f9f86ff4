/// The recipients that a channel's new segments are meant for, and how far those let it send.
struct Audience {
  /// The indices of the recipients that set the pace.
  private(set) var indices: [Int] = []
  /// The members that the trees leave out.
  private(set) var excluded: [MemberKey] = []
  /// The members that have begun to fall behind: they get their own copy, and forward nothing.
  private(set) var leaves: [MemberKey] = []
  /// The lowest offset that those who set the pace need.
  private(set) var acknowledged: UInt64

  /// Each of these members costs the sender one or two more copies of each segment.
  private static var limits: (excluded: Int, leaves: Int) { (64, 8) }

  /// Finds the audience among the recipients, and detaches those that have fallen behind.
  init(
    of recipients: inout [Recipient],
    sent: UInt64,
    window: UInt64,
    pause: UInt64,
    isLinkFull: Bool,
    at now: Instant
  ) {
    acknowledged = sent
    let live = recipients.indices.filter { recipients[$0].isLive }
    var awaited = live.filter { !recipients[$0].isStalled(pause: pause, at: now) }
    // If all are silent, the fault is on this side. One that never answered may not know messages.
    if awaited.isEmpty { awaited = live.filter { recipients[$0].offset != nil } }
    var positions = awaited.map { recipients[$0].position }
    if positions.contains(where: { $0 + window / 2 < sent }) { positions.sort() }
    let pace = positions.isEmpty ? 0 : positions[positions.count * 3 / 4]
    for index in live {
      let recipient = recipients[index]
      let isBehind = recipient.position + window / 2 < pace
      let isSlow = recipient.lag.isCongested || recipient.stall(at: now) > 2 * pause
      // One that is merely behind may have lost a packet, and gets time for a few repairs.
      let grace = isSlow ? pause : 4 * pause
      if isLinkFull, !recipient.lag.isCongested, !recipient.isStalled(pause: pause, at: now),
        recipient.position + 2 * window > pace
      {
        // Its repairs wait for this node's link, and a copy of its own would add to that.
        recipients[index].lag = Lag()
      } else {
        recipients[index].lag.update(isBehind: isBehind, sent: sent, grace: grace, at: now)
      }
      classify(recipients[index], isLate: isBehind || isSlow, at: now)
    }
    indices = awaited.filter { !recipients[$0].lag.isDetached(at: now) }
    acknowledged = indices.map { recipients[$0].position }.min() ?? (awaited.isEmpty ? sent : pace)
  }

  private mutating func classify(_ recipient: Recipient, isLate: Bool, at now: Instant) {
    if recipient.lag.isDetached(at: now), recipient.offset != nil {
      if excluded.count < Self.limits.excluded { excluded.append(recipient.key) }
    } else if isLate, leaves.count < Self.limits.leaves {
      leaves.append(recipient.key)
    }
  }
}
