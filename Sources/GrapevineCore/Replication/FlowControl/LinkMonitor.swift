/// Notices that this node's link is full, by the round trips to a few fixed members.
///
/// It pings only as often as pushes flow, so an idle node sends nothing.
struct LinkMonitor: Sendable {
  /// A member that this node pings, and pulls from while it is detached.
  struct Neighbor: Sendable {
    let key: MemberKey
    /// The shortest round trip, which is taken to include no queue.
    fileprivate var baseline: TimeAmount = .max
    /// Since when all round trips have been late, and the shortest of them.
    fileprivate var lateSpell: (start: Instant, shortest: TimeAmount) = (.never, .max)
  }

  private(set) var neighbors: [Neighbor] = []
  private(set) var sentCount: Int = 0
  /// The member table's change count when the neighbors were chosen.
  private var changeCount: UInt64?
  private var pings: [(sequence: SequenceNumber, peer: MemberKey, sentAt: Instant)] = []
  /// The bytes of pushes since the last ping.
  ///
  /// The first pings come early, while the link has no queue yet.
  private var sizeSincePing: Int = Self.sizePerPing / 4 * 3
  private var nextPingAt: Instant = .zero
  /// Whether pushes have caused a ping within about an interval.
  private var isActive: Bool = false
  private var cursor: Int = 0
  /// The evidence of a long queue: a late ack adds 2, and any other ack takes 3.
  private var lateness: Int = 0
  /// The evidence of a short queue that overflows.
  ///
  /// A lost ack adds 1. If others have waited in a queue, it adds 2, and a lost push adds 1. A
  /// timely ack takes 3.
  private var losses: Int = 0
  /// The longest time that recent pings spent in queues; a push may be that late too.
  private(set) var jitter: TimeAmount = .zero
  /// When the link was last seen without strain.
  private var relaxedAt: Instant = .zero

  /// The maximum number of neighbors.
  static var neighborLimit: Int { 8 }
  /// The maximum number of unanswered pings.
  static var pingLimit: Int { 16 }
  /// The bytes of pushes, in and out, that cause a ping.
  static var sizePerPing: Int { 8_192 }
  /// The size of a change from which the copies for a wide tree can fill a short queue.
  static var burstChangeSize: Int { 200 }
  private static var pingPause: TimeAmount { .milliseconds(40) }
  /// The time in queues below which an ack is timely, and from which it is late.
  private static var delays: (timely: TimeAmount, late: TimeAmount) {
    (.milliseconds(15), .milliseconds(150))
  }
  /// The evidence from which a link counts as strained, and from which it counts as full.
  private static var thresholds: (strained: Int, full: Int) { (2, 8) }
  /// How long a link must be strained before it counts as full, so that a burst doesn't.
  private static var strainTime: TimeAmount { .milliseconds(500) }
  /// How long a delay must outlast flow control to count as a longer route, and not as a queue.
  private static var routeChangeTime: TimeAmount { .seconds(5) }

  var pingCount: Int { pings.count }

  /// Whether recent pings have waited in queues; without a queue, losses are probably random.
  var hasQueue: Bool { jitter >= Self.delays.timely }

  /// The round trip to the most distant neighbor, without queues.
  var pathTime: TimeAmount {
    neighbors.reduce(.zero) { $1.baseline == .max ? $0 : max($0, $1.baseline) }
  }

  /// Whether the queueing delay exceeds half the base round trip.
  var isLoaded: Bool { isActive && hasQueue && jitter >= pathTime.half }

  /// Returns whether the round trip to some neighbor may be unknown.
  func hasUnmeasuredNeighbor(_ node: borrowing LocalNode) -> Bool {
    changeCount != node.members.membershipChanges || neighbors.contains { $0.baseline == .max }
  }

  /// Returns whether the link may be full, so that repairs shouldn't add to its load.
  func isStrained(at now: Instant) -> Bool {
    evidence(at: now) >= (hasQueue ? Self.thresholds.strained : Self.thresholds.full / 2 + 1)
  }

  /// Returns whether most neighbors answer late or not at all.
  func isFull(at now: Instant) -> Bool {
    now.since(relaxedAt) >= Self.strainTime && evidence(at: now) >= Self.thresholds.full
  }

  /// Counts pushed bytes, and pings a neighbor if enough have passed; returns whether it did.
  mutating func recordPushes(size: Int, _ node: inout LocalNode) -> Bool {
    sizeSincePing += size
    guard sizeSincePing >= Self.sizePerPing, node.clock >= nextPingAt else { return false }
    (sizeSincePing, nextPingAt) = (0, node.clock.advanced(by: Self.pingPause))
    isActive = true
    if !isStrained(at: node.clock) { relaxedAt = node.clock }
    updateNeighbors(&node)
    guard !neighbors.isEmpty else { return false }
    cursor = (cursor + 1) % neighbors.count
    // Measure each new neighbor at once, before a queue adds to its base round trip.
    for (index, neighbor) in neighbors.enumerated() {
      let isNew = neighbor.baseline == .max && !pings.contains { $0.peer == neighbor.key }
      guard index == cursor || isNew, let slot = node.members.slot(of: neighbor.key) else {
        continue
      }
      if pings.count == Self.pingLimit { dropPings(1, &node) }
      let sequence = node.expectAck(for: .link)
      node.ping(slot, sequence)
      sentCount += 1
      pings.append((sequence, neighbor.key, node.clock))
    }
    return true
  }

  mutating func handleAck(_ sequence: SequenceNumber, from peer: MemberKey, _ node: inout LocalNode)
  {
    guard let index = pings.firstIndex(where: { $0.sequence == sequence && $0.peer == peer })
    else { return }
    let ping = pings.remove(at: index)
    node.acks.remove(sequence)
    let roundTrip = node.clock.since(ping.sentAt)
    guard let delay = queueingDelay(of: roundTrip, to: peer, now: node.clock) else { return }
    jitter = min(max(delay, jitter - jitter.sixteenth), node.interval)
    guard !isLate(roundTrip, to: peer) else { return lateness += 2 }
    lateness = max(0, min(lateness, Self.thresholds.full) - 3)
    let overtaken = pings.partitionPoint { $0.sentAt.advanced(by: roundTrip) >= ping.sentAt }
    dropPings(overtaken, &node)
    guard delay < max(Self.delays.timely, roundTrip.quarter) else { return }
    losses = max(0, min(losses, Self.thresholds.full) - 3)
  }

  /// Counts lost pushes, because a ping is small enough to pass a short queue that drops them.
  mutating func recordLostPushes(_ count: Int) {
    if hasQueue { losses += count }
  }

  /// Gives up on the pings that are long overdue, and forgets old evidence.
  mutating func expire(_ node: inout LocalNode) {
    if !pings.isEmpty {
      let limit = node.clock - 2 * node.responseTimeout
      dropPings(pings.partitionPoint { $0.sentAt >= limit }, &node)
    }
    if node.clock.since(nextPingAt) > node.interval { isActive = false }
    if node.clock.since(nextPingAt) > 4 * node.responseTimeout {
      (lateness, losses, jitter) = (0, 0, .zero)
    }
  }

  /// Records a round trip, and returns how much of it was spent in queues, if that is known.
  mutating func queueingDelay(of roundTrip: TimeAmount, to peer: MemberKey, now: Instant)
    -> TimeAmount?
  {
    guard let index = neighbors.firstIndex(where: { $0.key == peer }) else { return nil }
    var (baseline, spell) = (neighbors[index].baseline, neighbors[index].lateSpell)
    let isFirst = baseline == .max
    baseline = min(baseline, roundTrip)
    spell = (min(spell.start, now), min(spell.shortest, roundTrip))
    if roundTrip - baseline < Self.delays.late {
      spell = (.never, .max)
    } else if now.since(spell.start) >= Self.routeChangeTime {
      (baseline, spell) = (spell.shortest, (.never, .max))
    }
    (neighbors[index].baseline, neighbors[index].lateSpell) = (baseline, spell)
    return isFirst ? nil : roundTrip - baseline
  }

  /// Starts afresh on a link that has drained, so that a longer route doesn't pass for a queue.
  mutating func reset(_ node: inout LocalNode) {
    dropPings(pings.count, &node)
    (lateness, losses) = (0, 0)
    for index in neighbors.indices { neighbors[index].baseline = .max }
    _ = recordPushes(size: Self.sizePerPing, &node)
  }

  mutating func updateNeighbors(_ node: inout LocalNode) {
    guard changeCount != node.members.membershipChanges else { return }
    changeCount = node.members.membershipChanges
    neighbors = (node.prefersContacts ? Self.connectedMembers(node) : Self.spacedMembers(node))
      .prefix(Self.neighborLimit)
      .map { node.members.key(inSlot: $0) }
      .map { key in neighbors.first { $0.key == key } ?? Neighbor(key: key) }
  }

  /// Chooses the contacts, and then the members that have this node as one, and so dial it anyway.
  ///
  /// Further members follow, because a detached node has only one pull open at each neighbor.
  private static func connectedMembers(_ node: borrowing LocalNode) -> [Int] {
    let circle = LiveSlots(on: Arc(excluding: node.key), in: node.members)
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

  private mutating func dropPings(_ count: Int, _ node: inout LocalNode) {
    for ping in pings.prefix(count) { node.acks.remove(ping.sequence) }
    pings.removeFirst(count)
    losses += hasQueue ? 2 * count : count
  }

  /// Returns the evidence, with 1 for each ping whose ack is overdue.
  private func evidence(at now: Instant) -> Int {
    lateness + losses + pings.count { isLate(now.since($0.sentAt), to: $0.peer) }
  }

  private func isLate(_ roundTrip: TimeAmount, to peer: MemberKey) -> Bool {
    guard let baseline = neighbors.first(where: { $0.key == peer })?.baseline else { return false }
    // A long path also varies more.
    return roundTrip - baseline >= max(Self.delays.late, baseline.half)
  }
}
