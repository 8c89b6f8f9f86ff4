import GrapevineHashing

/// Gathers the changes of many writers into one push, while it is this node's turn.
///
/// Each shared push carries the number of the current turn, from which every node computes one
/// collector in each ``Lane`` of each zone. Nodes needn't agree: a further collector only costs
/// packets.
struct Collector: Sendable {
  private struct Batch {
    var changes: [UInt8] = []
    var dueAt: Instant = .never
    /// The hashes of the last submissions.
    private var recent: [SequenceNumber] = []

    /// Records a submission, and returns whether it is no copy of a recent one.
    mutating func isNew(_ sections: [UInt8]) -> Bool {
      let number = Upload.number(of: sections)
      guard !recent.contains(number) else { return false }
      if recent.count == Collector.recentLimit { recent.removeFirst() }
      recent.append(number)
      return true
    }
  }

  private(set) var turn: UInt32 = 0
  /// The changes for all members, and those for this node's zone.
  private var batches: (all: Batch, local: Batch) = (Batch(), Batch())
  /// The bytes that this node has pushed in the current turn.
  private var turnSize: Int = 0
  private var turnStart: Instant = .zero

  /// The longest time that a change waits for others.
  static var delay: TimeAmount { .milliseconds(20) }
  /// The number of full packets after which a collector passes the turn on.
  private static var packetsPerTurn: Int { 4 }
  private static var recentLimit: Int { 32 }
  /// The number of members above which a small and a full packet are submitted twice.
  ///
  /// Without the second copies, writes take a tenth longer in the lossy clusters of `eval survey`.
  private static var doublingSizes: (small: Int, full: Int) { (64, 16) }

  var dueAt: Instant { min(batches.all.dueAt, batches.local.dueAt) }

  private subscript(isLocal: Bool) -> Batch {
    _read { yield isLocal ? batches.local : batches.all }
    _modify { if isLocal { yield &batches.local } else { yield &batches.all } }
  }

  /// Returns the room for changes in a shared push, in bytes.
  static func capacity(_ node: borrowing LocalNode) -> Int {
    node.configuration.maximumPacketSize - PacketHeader.size - PushHeader.size
      - Signal.turnSectionSize
  }

  /// Returns whether sections are too large to share a push with others of their size.
  static func isFull(_ sections: [UInt8], _ node: borrowing LocalNode) -> Bool {
    2 * sections.count > capacity(node)
  }

  /// Returns whether this node is the first collector of its zone in this turn.
  func isFirst(_ node: borrowing LocalNode) -> Bool {
    node.home.rank(atOrAbove: node.key, in: node.members) == rank(in: node.home, node)
  }

  /// Adopts a turn if it is later than the current one; the numbers wrap around.
  mutating func adopt(_ other: UInt32, now: Instant) {
    if Int32(bitPattern: other &- turn) > 0 { (turn, turnSize, turnStart) = (other, 0, now) }
  }

  /// Sends the body of a packet down each lane; if `isDirect`, one copy needs no collector.
  ///
  /// - Returns: Whether the change may wait at another member, and whether every copy does.
  @discardableResult
  mutating func submit(
    _ sections: [UInt8],
    isDirect: Bool = false,
    _ trees: Trees,
    _ node: inout LocalNode
  ) -> (mayWait: Bool, dependsOnOthers: Bool) {
    // A collector that has failed doesn't pass the turn on.
    if node.clock.since(turnStart) >= node.interval { passTurn(node) }
    // A full packet leaves any member at once. Random members share that load best.
    let isFull = Self.isFull(sections, node)
    let (home, laneCount) = (node.home, trees.laneCount(node))
    let rank = isFull ? Self.randomRank(&node) : rank(in: home, node)
    // Each zone collects for itself, unless the copies would load this node's link.
    let isLocal = node.usesZones && !isFull && trees.link == .free
    // A lost submission costs every member a copy, and a second one adds little to their packets.
    let size = isFull ? Self.doublingSizes.full : Self.doublingSizes.small
    let count = (isLocal ? home : .all).count(in: node.members)
    let copyCount = laneCount > 1 && count > size ? 2 : 1
    var sentCount: Int = 0
    for index in (0..<laneCount).reversed() {
      let lane = Lane(ofRank: rank + index, count: laneCount)
      guard !isDirect || index < laneCount - 1 else {
        trees.share(sections, turn: turn, in: lane, &node)
        continue
      }
      var slot = trees.carrier(from: rank, in: lane, of: home, isSelfEligible: !isFull, node)
      if slot == nil, trees.link != .free {
        slot = trees.carrier(from: rank, in: lane, of: .all, isSelfEligible: !isFull, node)
      }
      if let slot, slot != node.slot {
        send(sections, count: copyCount, to: slot, isLocal: isLocal, &node)
        sentCount += 1
      } else if slot == nil, isFull, node.usesZones {
        // A member of another zone would forward in a lane of its own zone.
        trees.share(sections, turn: turn, in: lane, &node)
      } else {
        add(sections, isLocal: isLocal, trees, &node)
      }
      if isLocal { sendToOtherZones(sections, in: lane, trees, &node) }
    }
    return ((isLocal || sentCount > 0) && !isDirect, sentCount == laneCount)
  }

  /// Pushes a single copy, with a spare one for each other zone in which a member must forward it.
  func shareOnce(_ sections: [UInt8], _ trees: Trees, _ node: inout LocalNode) {
    if node.usesZones, trees.detached.isEmpty, node.members.liveCount <= 2 * node.zoneCounts.named {
      // The two copies for each zone are enough for all its members.
      if trees.sendToEach(Self.marked(sections, turn, by: node.key), &node) { return }
    }
    let (rank, count) = (rank(in: node.home, node), trees.laneCount(node))
    trees.share(sections, turn: turn, in: Lane(ofRank: rank + 1, count: count), &node)
    guard count > 1 else { return }
    sendToOtherZones(sections, in: Lane(ofRank: rank, count: count), leastSize: 2, trees, &node)
  }

  /// Drops the spare copy of a push that another member has forwarded in this zone.
  mutating func dropSpare(_ sections: [UInt8]) {
    guard !batches.local.isNew(sections), batches.local.changes.starts(with: sections) else {
      return
    }
    batches.local.changes.removeFirst(sections.count)
  }

  /// Adds sections to the next push, unless they are a copy of recent ones.
  mutating func add(_ sections: [UInt8], isLocal: Bool, _ trees: Trees, _ node: inout LocalNode) {
    guard self[isLocal].isNew(sections) else { return }
    let limit = Self.capacity(node) - sections.count
    if self[isLocal].changes.count > limit { flush(isLocal: isLocal, trees, &node) }
    self[isLocal].changes += sections
    self[isLocal].dueAt = min(self[isLocal].dueAt, node.clock.advanced(by: Self.delay))
    if self[isLocal].changes.count > limit { flush(isLocal: isLocal, trees, &node) }
  }

  mutating func flush(_ trees: Trees, _ node: inout LocalNode) {
    flush(isLocal: false, trees, &node)
    flush(isLocal: true, trees, &node)
  }

  private mutating func flush(isLocal: Bool, _ trees: Trees, _ node: inout LocalNode) {
    self[isLocal].dueAt = .never
    let changes = exchange(&self[isLocal].changes, with: [])
    guard !changes.isEmpty else { return }
    turnSize += changes.count
    let home = node.home
    let lane = trees.ownLane(in: home, node)
    if turnSize >= Self.packetsPerTurn * Self.capacity(node),
      trees.carrier(from: rank(in: home, node), in: lane, of: home, node) ?? node.slot == node.slot
    {
      passTurn(node)
    }
    trees.share(changes, turn: turn, in: lane, isLocal: isLocal, &node)
  }

  /// Returns the sections behind the section that carries a turn.
  static func marked(_ sections: [UInt8], _ turn: UInt32, by key: MemberKey) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(Signal.turnSectionSize + sections.count)
    Signal.turn(turn).writeSection(of: key, to: &bytes)
    bytes += sections
    return bytes
  }

  private mutating func passTurn(_ node: borrowing LocalNode) {
    // Without UDP the turn stays, because every writer would have to connect to each collector.
    if !node.prefersContacts { adopt(turn &+ 1, now: node.clock) }
  }

  private func sendToOtherZones(
    _ sections: [UInt8],
    in lane: Lane,
    leastSize: Int = 1,
    _ trees: Trees,
    _ node: inout LocalNode
  ) {
    for zone in node.namedZones where zone.zone != node.configuration.zone {
      guard zone.count(in: node.members) >= leastSize else { continue }
      // If a lane of a small zone has no member, another member gets both copies.
      let rank = rank(in: zone, node)
      let slot =
        trees.carrier(from: rank, in: lane, of: zone, node)
        ?? trees.carrier(from: rank, in: Lane(ofRank: 0, count: 1), of: zone, node)
      if let slot { send(sections, count: 1, to: slot, isLocal: true, &node) }
    }
  }

  private func send(
    _ sections: [UInt8],
    count: Int,
    to slot: Int,
    isLocal: Bool,
    _ node: inout LocalNode
  ) {
    let arc = Arc(submittingTo: node.members.key(inSlot: slot))
    let branch = Trees.Branch(slot: slot, arc: arc, isLocal: isLocal)
    node.metrics.pushesOut += 1
    // On the wire, a submission has the number of the next turn.
    let bytes = Self.marked(sections, turn &+ 1, by: node.key)
    for _ in 0..<count { Trees.send(bytes, to: branch, hops: 1, &node) }
  }

  /// Returns the place on a circle from which the collectors of this turn follow.
  private func rank(in circle: Circle, _ node: borrowing LocalNode) -> Int {
    Int(mix64(UInt64(turn), 0) % UInt64(max(1, circle.count(in: node.members))))
  }

  private static func randomRank(_ node: inout LocalNode) -> Int {
    let slot = node.randomNearMember() ?? node.slot
    return node.home.rank(atOrAbove: node.members.key(inSlot: slot), in: node.members)
  }
}

extension Arc {
  /// Creates the arc of a submission to a collector: the whole circle, ending at the collector.
  package init(submittingTo key: MemberKey) {
    self.init(lower: key.next, upper: key)
  }
}
