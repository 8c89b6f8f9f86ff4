// Sends shared pushes, which carry changes of keys to the members that aren't detached.
extension Trees {
  /// The fanout on a loaded link; the bursts of a wide tree would overflow its queue.
  private static var narrowFanout: Int { 2 }
  /// The multiple of `pushFanout` up to which a tree widens to reach all members in two hops.
  private static var wideningLimit: Int { 4 }
  /// The bytes of a shared push besides its changes, with the headers of IP and UDP.
  private static var overhead: Int {
    28 + PacketHeader.size + PushHeader.size + Signal.turnSectionSize
  }

  /// Returns the number of copies of a change.
  func laneCount(_ node: borrowing LocalNode) -> Int {
    link == .free ? NetworkHealth.treeCount(isLossy: false, node) : 1
  }

  func ownLane(in circle: Circle, _ node: borrowing LocalNode) -> Lane {
    Lane(ofRank: circle.rank(atOrAbove: node.key, in: node.members), count: laneCount(node))
  }

  /// Starts a shared push to all members, or to this node's zone if it `isLocal`.
  func share(
    _ changes: [UInt8],
    turn: UInt32,
    in lane: Lane,
    isLocal: Bool = false,
    _ node: inout LocalNode
  ) {
    node.metrics.pushesOut += 1
    let header = PushHeader(hops: 0, arc: Arc(excluding: node.key), isLocal: isLocal)
    let branches = sharedBranches(after: header, size: changes.count, in: lane, &node)
    Self.send(changes, turn: turn, along: branches, hops: 1, &node)
  }

  /// Forwards the validated changes of a shared push to this node's arc.
  func forward(
    _ bytes: Span<UInt8>,
    _ changes: Range<Int>,
    turn: UInt32,
    after header: PushHeader,
    _ node: inout LocalNode
  ) {
    guard Self.forwards(header, node) else { return }
    // Most receivers are alone on their arcs.
    let ownCount = header.arc.contains(node.key) && node.phase == .active ? 1 : 0
    let count = node.circle(of: header).ranks(on: header.arc, in: node.members).count
    guard count > ownCount else { return }
    var branches = sharedBranches(after: header, size: changes.count, in: nil, &node)
    branches.removeAll { _ in node.injectedFaults.fires(at: .prunedPush) }
    guard !branches.isEmpty else { return }
    Self.send(copy(bytes, changes), turn: turn, along: branches, hops: header.hops + 1, &node)
  }

  /// Returns the branches for `size` bytes of changes; the lane is this node's own unless given.
  func sharedBranches(
    after header: PushHeader,
    size: Int,
    in lane: Lane?,
    _ node: inout LocalNode
  ) -> [Branch] {
    node.branches(
      after: header,
      lossAt: network.massFailureStart,
      leavingOut: detached,
      lane: lane ?? ownLane(in: node.circle(of: header), node)
    ) { fanout(among: $0, afterHops: header.hops, size: size, $1) }
  }

  /// Returns whether a shared push of `size` bytes goes straight to every member, or each zone.
  func isFlat(size: Int, _ node: borrowing LocalNode) -> Bool {
    !node.prefersContacts && node.zoneCounts.unnamed == 0
      && fanout(among: node.members.liveCount, size: size, node) >= node.livePeerCount
  }

  /// Returns the bytes that this node sends if it starts a shared push of `size` bytes.
  func cost(ofSharing size: Int, _ node: borrowing LocalNode) -> Int {
    let count = node.home.count(in: node.members)
    let copyCount = min(fanout(among: count, size: size, node), count - 1) + node.namedZones.count
    return copyCount * (size + Self.overhead)
  }

  private func fanout(
    among count: Int,
    afterHops hops: UInt8 = 0,
    size: Int,
    _ node: borrowing LocalNode
  ) -> Int {
    if link != .free, 2 * Int(hops) < node.configuration.pushHopLimit {
      return Self.narrowFanout
    }
    guard !node.prefersContacts else { return node.configuration.pushFanout }
    return Self.fanout(among: count, size: size, node.configuration)
  }

  /// Returns the fanout for `size` bytes of changes on a free link.
  package static func fanout(among count: Int, size: Int, _ configuration: GossipConfiguration)
    -> Int
  {
    let fanout = configuration.pushFanout
    // Send to every member, if that takes no more bytes than a full packet takes on a tree.
    let isFlat = count * (size + Self.overhead) <= fanout * configuration.maximumPacketSize
    let limit = wideningLimit * fanout
    return isFlat ? max(fanout, count) : (fanout..<limit).first { $0 * $0 >= count } ?? limit
  }

  private static func send(
    _ changes: [UInt8],
    turn: UInt32,
    along branches: [Branch],
    hops: UInt8,
    _ node: inout LocalNode
  ) {
    guard changes.count <= Collector.capacity(node) else {
      // The sender has a larger `maximumPacketSize` than this node.
      for part in SectionPacker.repack(changes, size: Collector.capacity(node)) {
        node.metrics.pushesOut += 1
        send(part, turn: turn, along: branches, hops: hops, &node)
      }
      return
    }
    let sections = Collector.marked(changes, turn, by: node.key)
    for branch in branches { send(sections, to: branch, hops: hops, &node) }
  }
}
