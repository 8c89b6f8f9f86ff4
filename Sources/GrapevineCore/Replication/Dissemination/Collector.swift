import GrapevineHashing

/// Gathers the changes of many writers into one push, while it is this node's turn.
///
/// Each shared push carries the number of the current turn, from which every node computes the
/// collector. Nodes needn't agree: a second collector only costs packets.
struct Collector: Sendable {
  private(set) var turn: UInt32 = 0
  private(set) var dueAt: Instant = .never
  /// When this node last sent or received a shared push.
  private(set) var lastPushAt: Instant = .zero
  private var batch: [UInt8] = []
  /// The bytes that this node has pushed in the current turn.
  private var turnSize: Int = 0

  /// The longest time that a change waits for others.
  static var delay: TimeAmount { .milliseconds(20) }
  /// The number of full packets after which a collector passes the turn on.
  private static var packetsPerTurn: Int { 2 }

  /// Returns the room for changes in a shared push, in bytes.
  static func capacity(_ node: borrowing LocalNode) -> Int {
    node.configuration.maximumPacketSize - PacketHeader.size - PushHeader.size
      - Signal.turnSectionSize
  }

  /// Returns whether sections are too large to share a push with others of their size.
  static func isFull(_ sections: [UInt8], _ node: borrowing LocalNode) -> Bool {
    2 * sections.count > capacity(node)
  }

  /// Returns the first member from a rank on that can collect, or this node if there is none.
  private static func slot(
    from rank: UInt64,
    isSelfEligible: Bool = true,
    _ trees: Trees,
    _ node: inout LocalNode
  ) -> Int {
    let (count, own) = (node.members.liveCount, node.slot)
    let start = Int(rank % UInt64(max(1, count)))
    for step in 0..<count {
      let slot = node.members.slot(atLiveRank: (start + step) % count)
      if isSelfEligible || slot != own, trees.canCarry(slot, in: node.members) { return slot }
    }
    return own
  }

  private static func randomRank(_ node: inout LocalNode) -> UInt64 {
    guard node.prefersContacts, let slot = node.randomLiveMember() else {
      return node.random.next()
    }
    return UInt64(node.members.liveRank(atOrAbove: node.members.key(inSlot: slot)))
  }

  /// Adopts a turn if it is later than the current one; the numbers wrap around.
  mutating func adopt(_ other: UInt32) {
    if Int32(bitPattern: other &- turn) > 0 { (turn, turnSize) = (other, 0) }
  }

  mutating func recordPush(at now: Instant) { lastPushAt = now }

  /// Hands the body of a packet to a collector, and returns whether that is another member.
  @discardableResult
  mutating func submit(_ sections: [UInt8], _ trees: Trees, _ node: inout LocalNode) -> Bool {
    // A full packet leaves any member at once. Random members share that load best.
    let isFull = Self.isFull(sections, node)
    let rank = isFull ? Self.randomRank(&node) : mix64(UInt64(turn), 0)
    let slot = Self.slot(from: rank, isSelfEligible: !isFull, trees, &node)
    guard slot != node.slot else {
      add(sections, trees, &node)
      return false
    }
    let branch = Trees.Branch(slot: slot, arc: Arc(submittingTo: node.members.key(inSlot: slot)))
    node.metrics.pushesOut += 1
    // The submission names the next turn. A collector of an older release forwards it unchanged,
    // and so passes the turn on.
    let bytes = Self.marked(sections, turn &+ 1, by: node.key)
    let count = trees.hasRandomLoss && !isFull ? trees.network.treeCount(node) : 1
    for _ in 0..<count { Trees.send(bytes, to: branch, hops: 1, &node) }
    return true
  }

  /// Adds sections to the next push, which leaves at once if the cluster has had none for a while.
  mutating func add(_ sections: [UInt8], _ trees: Trees, _ node: inout LocalNode) {
    // The writer's packets are larger than this node's. It will push the change itself.
    guard sections.count <= Self.capacity(node) else { return }
    // Under packet loss, a writer sends several copies in a row.
    guard batch.suffix(sections.count) != sections[...] else { return }
    if batch.count + sections.count > Self.capacity(node) { flush(trees, &node) }
    batch += sections
    dueAt = min(dueAt, lastPushAt.advanced(by: Self.delay))
    let isFull = batch.count + sections.count > Self.capacity(node)
    if isFull || dueAt <= node.clock { flush(trees, &node) }
  }

  mutating func flush(_ trees: Trees, _ node: inout LocalNode) {
    dueAt = .never
    guard !batch.isEmpty else { return }
    turnSize += batch.count
    // Without UDP the turn stays, because every writer would have to connect to each collector.
    if turnSize >= Self.packetsPerTurn * Self.capacity(node), !node.prefersContacts,
      Self.slot(from: mix64(UInt64(turn), 0), trees, &node) == node.slot
    {
      adopt(turn &+ 1)
    }
    share(exchange(&batch, with: []), trees, &node)
  }

  /// Pushes sections at once, to the members that aren't detached.
  mutating func share(_ sections: [UInt8], _ trees: Trees, _ node: inout LocalNode) {
    lastPushAt = node.clock
    // In a steady stream, the next push reveals a gap. So one tree is enough without loss.
    let count = trees.hasRandomLoss ? trees.network.treeCount(node) : 1
    trees.start(Self.marked(sections, turn, by: node.key), count: count, isShared: true, &node)
  }

  /// Returns the sections behind the section that carries a turn.
  static func marked(_ sections: [UInt8], _ turn: UInt32, by key: MemberKey) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(Signal.turnSectionSize + sections.count)
    Signal.turn(turn).writeSection(of: key, to: &bytes)
    bytes += sections
    return bytes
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
