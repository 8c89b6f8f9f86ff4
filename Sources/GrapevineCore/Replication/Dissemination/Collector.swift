import GrapevineHashing

/// Gathers the changes of many writers into one push, while it is this node's turn.
///
/// Each shared push carries the number of the current turn, from which every node computes one
/// collector in each ``Lane``. Nodes needn't agree: a further collector only costs packets.
struct Collector: Sendable {
  private(set) var turn: UInt32 = 0
  private(set) var dueAt: Instant = .never
  private var batch: [UInt8] = []
  /// The bytes that this node has pushed in the current turn.
  private var turnSize: Int = 0
  private var turnStart: Instant = .zero
  /// The hashes of the last submissions.
  private var recent: [SequenceNumber] = []

  /// The longest time that a change waits for others.
  static var delay: TimeAmount { .milliseconds(20) }
  /// The number of full packets after which a collector passes the turn on.
  private static var packetsPerTurn: Int { 4 }
  private static var recentLimit: Int { 32 }
  /// The number of members above which a small and a full packet are submitted twice.
  private static var doublingSizes: (small: Int, full: Int) { (64, 16) }

  /// Returns the room for changes in a shared push, in bytes.
  static func capacity(_ node: borrowing LocalNode) -> Int {
    node.configuration.maximumPacketSize - PacketHeader.size - PushHeader.size
      - Signal.turnSectionSize
  }

  /// Returns whether sections are too large to share a push with others of their size.
  static func isFull(_ sections: [UInt8], _ node: borrowing LocalNode) -> Bool {
    2 * sections.count > capacity(node)
  }

  /// Adopts a turn if it is later than the current one; the numbers wrap around.
  mutating func adopt(_ other: UInt32, now: Instant) {
    if Int32(bitPattern: other &- turn) > 0 { (turn, turnSize, turnStart) = (other, 0, now) }
  }

  /// Sends the body of a packet down each lane; if `isDirect`, one copy needs no collector.
  ///
  /// - Returns: Whether the change may wait at another member.
  @discardableResult
  mutating func submit(
    _ sections: [UInt8],
    isDirect: Bool = false,
    _ trees: Trees,
    _ node: inout LocalNode
  ) -> Bool {
    // A collector that has failed doesn't pass the turn on.
    if node.clock.since(turnStart) >= node.interval { passTurn(node) }
    // A full packet leaves any member at once. Random members share that load best.
    let isFull = Self.isFull(sections, node)
    let (rank, laneCount) = (isFull ? Self.randomRank(&node) : rank(node), trees.laneCount(node))
    // A lost submission costs every member a copy, and a second one adds little to their packets.
    let size = isFull ? Self.doublingSizes.full : Self.doublingSizes.small
    let copyCount = laneCount > 1 && node.members.liveCount > size ? 2 : 1
    var remoteCount: Int = 0
    for index in (0..<laneCount).reversed() {
      let lane = Lane(ofRank: rank + index, count: laneCount)
      let slot = Self.slot(from: rank, in: lane, isSelfEligible: !isFull, trees, node)
      if isDirect, index == laneCount - 1 {
        trees.share(sections, turn: turn, in: lane, &node)
      } else if slot == node.slot {
        add(sections, trees, &node)
      } else {
        send(sections, count: copyCount, to: slot, &node)
        remoteCount += 1
      }
    }
    return remoteCount > 0 && !isDirect
  }

  /// Adds sections to the next push, unless they are a copy of recent ones.
  mutating func add(_ sections: [UInt8], _ trees: Trees, _ node: inout LocalNode) {
    let number = Upload.number(of: sections)
    guard !recent.contains(number) else { return }
    if recent.count == Self.recentLimit { recent.removeFirst() }
    recent.append(number)
    if batch.count + sections.count > Self.capacity(node) { flush(trees, &node) }
    batch += sections
    dueAt = min(dueAt, node.clock.advanced(by: Self.delay))
    if batch.count + sections.count > Self.capacity(node) { flush(trees, &node) }
  }

  mutating func flush(_ trees: Trees, _ node: inout LocalNode) {
    dueAt = .never
    guard !batch.isEmpty else { return }
    turnSize += batch.count
    let lane = trees.ownLane(node)
    if turnSize >= Self.packetsPerTurn * Self.capacity(node),
      Self.slot(from: rank(node), in: lane, trees, node) == node.slot
    {
      passTurn(node)
    }
    trees.share(exchange(&batch, with: []), turn: turn, in: lane, &node)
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

  private func send(_ sections: [UInt8], count: Int, to slot: Int, _ node: inout LocalNode) {
    let branch = Trees.Branch(slot: slot, arc: Arc(submittingTo: node.members.key(inSlot: slot)))
    node.metrics.pushesOut += 1
    // The submission names the next turn. A collector of an older release forwards it unchanged,
    // and so passes the turn on.
    let bytes = Self.marked(sections, turn &+ 1, by: node.key)
    for _ in 0..<count { Trees.send(bytes, to: branch, hops: 1, &node) }
  }

  /// Returns the place on the circle from which the collectors of this turn follow.
  private func rank(_ node: borrowing LocalNode) -> Int {
    Int(mix64(UInt64(turn), 0) % UInt64(max(1, node.members.liveCount)))
  }

  private static func randomRank(_ node: inout LocalNode) -> Int {
    let slot = node.randomLiveMember() ?? node.slot
    return node.members.liveRank(atOrAbove: node.members.key(inSlot: slot))
  }

  /// Returns a lane's first member from a rank on that can collect, or this node if there is none.
  private static func slot(
    from rank: Int,
    in lane: Lane,
    isSelfEligible: Bool = true,
    _ trees: Trees,
    _ node: borrowing LocalNode
  ) -> Int {
    let (count, own) = (node.members.liveCount, node.slot)
    for step in 0..<count {
      let slot = node.members.slot(atLiveRank: (rank + step) % count)
      guard isSelfEligible || slot != own, lane.contains(slot, in: node.members) else { continue }
      if trees.canCarry(slot, in: node.members) { return slot }
    }
    return own
  }
}

extension Arc {
  /// Creates the arc of a submission to a collector: the whole circle, ending at the collector.
  ///
  /// A release without collectors forwards such a push to all members at once.
  package init(submittingTo key: MemberKey) {
    self.init(lower: key.next, upper: key)
  }
}
