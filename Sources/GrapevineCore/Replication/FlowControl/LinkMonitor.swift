/// Pings a few fixed members, the *neighbors*, to gather evidence about this node's link.
///
/// It pings only as often as pushes flow, so an idle node sends nothing.
package struct LinkMonitor: Sendable {
  var evidence: LinkEvidence = LinkEvidence()
  /// The member table's change count when the neighbors were chosen.
  private var changeCount: UInt64?
  private var pings: [(sequence: SequenceNumber, peer: MemberKey, sentAt: Instant)] = []
  /// The bytes of pushes since the last ping.
  ///
  /// The first pings come early, while the link has no queue yet.
  private var sizeSincePing: Int = Self.sizePerPing / 4 * 3
  /// The member table's change count at the last round, and whether it is that of earlier rounds.
  private var lastRound: (changeCount: UInt64, isStable: Bool) = (0, false)
  private var nextPingAt: Instant = .zero
  private var cursor: Int = 0

  /// The maximum number of neighbors.
  package static var neighborLimit: Int { 8 }
  /// The maximum number of unanswered pings.
  static var pingLimit: Int { 64 }
  /// The bytes of pushes, in and out, that cause a ping.
  static var sizePerPing: Int { 8_192 }
  package static var pingPause: TimeAmount { .milliseconds(40) }
  /// The time without a ping after which the pushes count as stopped.
  private static var idleTime: TimeAmount { .seconds(1) }
  /// The time after which a ping counts as lost.
  private static var pingLifetime: TimeAmount { .seconds(5) }

  var pingCount: Int { pings.count }

  /// Counts pushed bytes, and pings the next neighbor if enough have passed.
  mutating func recordTraffic(size: Int, _ node: inout LocalNode) {
    sizeSincePing += size
    guard sizeSincePing >= Self.sizePerPing, node.clock >= nextPingAt else { return }
    (sizeSincePing, nextPingAt) = (0, node.clock.advanced(by: Self.pingPause))
    // Measure each new neighbor at once, before a queue adds to its base round trip. And don't let
    // the dissenters wait for their turns, or a row of distant neighbors would pass for a queue.
    let (neighbors, urgent) = (neighbors(node), evidence.unmeasured + evidence.dissenters)
    cursor = (cursor + 1) % max(1, neighbors.count)
    for (index, peer) in neighbors.enumerated() {
      let isUrgent = urgent.contains(peer) && !pings.contains { $0.peer == peer }
      guard index == cursor || isUrgent, let slot = node.members.slot(of: peer) else { continue }
      if pings.count == Self.pingLimit { node.acks.remove(pings.removeFirst().sequence) }
      let sequence = node.expectAck(for: .link)
      node.ping(slot, sequence)
      pings.append((sequence, peer, node.clock))
    }
  }

  /// Handles an ack, and returns whether it shows that the link is full.
  mutating func handleAck(_ sequence: SequenceNumber, from peer: MemberKey, _ node: inout LocalNode)
    -> Bool
  {
    guard let index = pings.firstIndex(where: { $0.sequence == sequence && $0.peer == peer })
    else { return false }
    let sentAt = pings[index].sentAt
    // This ack has overtaken those of the peer's earlier pings, so they are probably lost.
    for ping in pings[...index] where ping.peer == peer {
      node.acks.remove(ping.sequence)
      if ping.sequence != sequence { evidence.recordLoss() }
    }
    pings.removeAll { $0.peer == peer && $0.sentAt <= sentAt }
    return evidence.recordAck(from: peer, sentAt: sentAt, now: node.clock)
  }

  /// Gives up on old pings, and measures new neighbors once the members have stopped changing.
  ///
  /// A queue that is full from the first ping on would look like a long path.
  mutating func runRound(_ node: inout LocalNode) {
    let isStable = lastRound.changeCount == node.members.membershipChanges
    if isStable, !lastRound.isStable, !node.configuration.sendsOverConnections,
      node.phase == .active, neighbors(node).count < 2 * evidence.unmeasured.count
    {
      recordTraffic(size: Self.sizePerPing, &node)
    }
    lastRound = (node.members.membershipChanges, isStable)
    if node.clock.since(nextPingAt) > Self.idleTime { evidence.recordIdleness() }
    while let ping = pings.first, node.clock.since(ping.sentAt) > Self.pingLifetime {
      node.acks.remove(pings.removeFirst().sequence)
    }
  }

  /// Returns the members that this node pings, and pulls from while it is detached.
  mutating func neighbors(_ node: borrowing LocalNode) -> [MemberKey] {
    guard changeCount != node.members.membershipChanges else { return evidence.neighbors }
    changeCount = node.members.membershipChanges
    var slots = node.prefersContacts ? Self.connectedMembers(node) : Self.spacedMembers(node)
    if node.usesZones, let near = node.nearPeers.first {
      slots = [near] + slots.filter { $0 != near }
    }
    evidence.neighbors = slots.prefix(Self.neighborLimit).map(node.members.key(inSlot:))
    return evidence.neighbors
  }

  /// Chooses the contacts, and then the members that have this node as one, and so dial it anyway.
  ///
  /// Further members follow, because a detached node has only one pull open at each neighbor.
  private static func connectedMembers(_ node: borrowing LocalNode) -> [Int] {
    let circle = node.nearPeers
    let before = Connections.distances(among: circle.count).map { circle[circle.count - $0] }
    var seen: Set<Int> = []
    return (node.contacts + before + spacedMembers(node)).filter { seen.insert($0).inserted }
  }

  /// Chooses members at growing distances on the circle, or all members of a small cluster.
  ///
  /// Each member is thus the neighbor of equally many others, and few steps from any of them.
  private static func spacedMembers(_ node: borrowing LocalNode) -> [Int] {
    let slots = LiveSlots(on: Arc(excluding: node.key), in: node.members)
    var distances: [Int] = []
    for step in 0..<min(Self.neighborLimit, slots.count) {
      let bits = Int.bitWidth - slots.count.leadingZeroBitCount
      let shift = (Self.neighborLimit - step) * bits / (Self.neighborLimit + 1)
      distances.append(max((distances.last ?? 0) + 1, slots.count >> (shift + 1)))
    }
    return distances.filter { $0 <= slots.count }.map { slots[$0 - 1] }
  }
}
