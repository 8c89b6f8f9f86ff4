/// Decides which recipients set the pace of a broadcast channel, and which are too slow to forward.
struct Audience {
  /// The indices of the recipients that the sender waits for.
  private(set) var indices: [Int] = []
  /// The lagging members, which the push trees leave out.
  private(set) var excluded: [MemberKey] = []
  /// The zones in which all members lag, which the push trees leave out too.
  private(set) var excludedZones: [String?] = []
  /// The members that are starting to fall behind; each gets a direct copy and forwards nothing.
  private(set) var leaves: [MemberKey] = []
  /// The lowest offset that the recipients in `indices` have acknowledged.
  private(set) var acknowledged: UInt64
  /// How far the sender may run ahead of that offset.
  let window: UInt64

  /// The maximum lengths of `excluded` and `leaves`.
  ///
  /// Each listed member costs one or two extra copies per segment.
  private static var limits: (excluded: Int, leaves: Int) { (64, 8) }

  /// Selects the audience from the recipients, and leaves out any that lag.
  init(
    of recipients: inout [Recipient],
    in zones: [Circle],
    own: String?,
    sent: UInt64,
    window: UInt64,
    pollInterval: TimeAmount,
    isLinkFull: Bool,
    at now: Instant
  ) {
    (acknowledged, self.window) = (sent, window)
    let live = recipients.indices.filter { recipients[$0].isLive }
    var awaited = live.filter { !recipients[$0].isStalled(pollInterval: pollInterval, at: now) }
    // If every recipient is stalled, the problem is local, so keep waiting for them.
    if awaited.isEmpty { awaited = live }
    func lead(of indices: [Int]) -> UInt64 {
      var positions = indices.map { recipients[$0].position }
      if positions.contains(where: { $0 + window / 2 < sent }) { positions.sort() }
      return positions.isEmpty ? 0 : positions[positions.count * 3 / 4]
    }
    // A distant zone trails as a whole, although it keeps up.
    var (leadingOffset, slowZones): (UInt64, [Circle]) = (lead(of: awaited), [])
    for zone in zones {
      let members = awaited.filter { zone.contains(recipients[$0].key) }
      if !Self.isSlow(members, in: recipients, at: now) {
        leadingOffset = min(leadingOffset, lead(of: members))
      } else if zone.zone != own {
        slowZones.append(zone)
      }
    }
    var late: [Int] = []
    for index in live {
      let recipient = recipients[index]
      let isBehind = recipient.position + window / 2 < leadingOffset
      let isSlow = recipient.lag.isCongested || recipient.stallDuration(at: now) > 2 * pollInterval
      // A recipient that is behind but not slow may have lost a packet, so allow a few repairs.
      var grace = isSlow ? pollInterval : 4 * pollInterval
      // A slow zone's own queue lengthens the poll interval, while all other zones wait.
      if isBehind, recipient.lag.isCongested,
        slowZones.contains(where: { $0.contains(recipient.key) })
      {
        grace = min(grace, 4 * min(grace, recipient.roundTrip.shortest))
      }
      if isLinkFull, !recipient.lag.isCongested,
        !recipient.isStalled(pollInterval: pollInterval, at: now),
        recipient.position + 2 * window > leadingOffset
      {
        // Don't count the recipient as lagging. Its repairs are queued on this node's own link, and
        // a direct copy would add to the load.
        recipients[index].lag = Lag()
      } else {
        recipients[index].lag.update(isBehind: isBehind, sent: sent, grace: grace, at: now)
      }
      if isBehind || isSlow || recipients[index].lag.isLagging(at: now) { late.append(index) }
    }
    if !late.isEmpty { classify(late, in: recipients, zones.filter { $0.zone != own }, at: now) }
    indices = awaited.filter { !recipients[$0].lag.isLagging(at: now) }
    acknowledged =
      indices.map { recipients[$0].position }.min() ?? (awaited.isEmpty ? sent : leadingOffset)
  }

  /// Returns whether most members of a zone lag, or are later than its distance explains.
  private static func isSlow(_ zone: [Int], in recipients: [Recipient], at now: Instant) -> Bool {
    let distance = zone.reduce(.max) { min($0, recipients[$1].roundTrip.shortest) }
    let punctualCount = zone.count {
      !recipients[$0].lag.isLagging(at: now)
        && (recipients[$0].answerTime(at: now) - RoundTrip.noise).half <= distance
    }
    return punctualCount <= max(1, zone.count / 4)
  }

  /// Decides how the trees treat the late recipients.
  private mutating func classify(
    _ late: [Int],
    in recipients: [Recipient],
    _ farZones: [Circle],
    at now: Instant
  ) {
    var late = late
    // A zone that is late as a whole probably shares a link, so it gets one copy or none.
    for zone in farZones {
      let members = late.filter { zone.contains(recipients[$0].key) }
      guard members.count > 1, members.count == zone.members?.count else { continue }
      late.removeAll { zone.contains(recipients[$0].key) }
      if members.allSatisfy({ recipients[$0].lag.isLagging(at: now) }) {
        excludedZones.append(zone.zone)
      }
    }
    for recipient in late.lazy.map({ recipients[$0] }) {
      if recipient.lag.isLagging(at: now), recipient.offset != nil {
        if excluded.count < Self.limits.excluded { excluded.append(recipient.key) }
      } else if leaves.count < Self.limits.leaves {
        leaves.append(recipient.key)
      }
    }
  }
}
