/// Sends pushes along trees, under the conditions of the moment.
package struct Trees {
  let network: NetworkHealth
  /// The members that shared pushes leave out.
  let detached: DetachedMembers
  /// Whether pings show a queue on this node's link, which copies would lengthen.
  var hasQueue: Bool = false
  /// Whether links are so well used that shared pushes take narrow trees.
  var isLoaded: Bool = false

  /// The fanout of a narrow tree; the bursts of a wide one would overflow the queues of thin links.
  private static var narrowFanout: Int { 2 }

  /// Whether packets are lost at random, so that shared pushes are worth repeating.
  var hasRandomLoss: Bool { network.missed > 0 && !hasQueue && detached.isEmpty }

  /// Returns whether a member can be relied on to collect or forward shared pushes.
  func canCarry(_ slot: Int, in members: MemberTable) -> Bool {
    !members.isSuspected(slot) && !detached.contains(members.key(inSlot: slot))
  }

  /// Returns whether some member isn't detached.
  func hasCollector(_ node: borrowing LocalNode) -> Bool { detached.count < node.members.liveCount }

  /// Starts a push along `count` trees, and returns the slots of their first receivers.
  @discardableResult
  func start(
    _ sections: [UInt8],
    count: Int,
    isShared: Bool = false,
    _ node: inout LocalNode
  ) -> [Int] {
    node.metrics.pushesOut += 1
    return repeatPush(sections, count: count, avoiding: [], isShared: isShared, &node)
  }

  /// Sends a push along further trees, which begin at other members than those in `used`.
  @discardableResult
  func repeatPush(
    _ sections: [UInt8],
    count: Int,
    avoiding used: [Int],
    isShared: Bool = false,
    _ node: inout LocalNode
  ) -> [Int] {
    var used = used
    for _ in 0..<count {
      let arc = Arc(excluding: node.key)
      for branch in branches(of: arc, hops: 0, avoiding: used, isShared, &node) {
        Self.send(sections, to: branch, hops: 1, &node)
        used.append(branch.slot)
      }
    }
    return used
  }

  /// Returns the branches along which this node forwards a push of `size` bytes, if it does.
  func branches(
    after header: PushHeader,
    size: Int,
    avoiding avoided: [Int] = [],
    isShared: Bool,
    _ node: inout LocalNode
  ) -> [Branch] {
    guard node.configuration.push == .tree, Int(header.hops) < node.configuration.pushHopLimit,
      // A push larger than this node's packet size limit is left to heartbeats.
      size <= node.configuration.maximumPacketSize,
      header.arc.lower != node.key || header.arc.upper != node.key
    else { return [] }
    var branches = branches(of: header.arc, hops: header.hops, avoiding: avoided, isShared, &node)
    branches.removeAll { _ in node.injectedFaults.fires(at: .prunedPush) }
    return branches
  }

  /// Starts a push at a random member, so that this node's link carries it only once.
  static func delegate(_ sections: [UInt8], _ node: inout LocalNode) {
    guard let slot = node.randomLiveMember() else { return }
    node.metrics.pushesOut += 1
    send(sections, to: Branch(slot: slot, arc: Arc(excluding: node.key)), hops: 1, &node)
  }

  /// Starts a push that its receiver doesn't forward.
  static func send(_ sections: [UInt8], onlyTo slot: Int, _ node: inout LocalNode) {
    let key = node.members.key(inSlot: slot)
    node.metrics.pushesOut += 1
    send(
      sections,
      to: Branch(slot: slot, arc: Arc(lower: key, upper: key)),
      hops: 1,
      &node
    )
  }

  static func send(
    _ sections: [UInt8],
    to branch: Branch,
    hops: UInt8,
    _ node: inout LocalNode
  ) {
    node.metrics.pushPacketsOut += 1
    node.send(.push, to: node.members.endpoint(inSlot: branch.slot)) { bytes in
      PushHeader(hops: hops, arc: branch.arc).write(to: &bytes)
      bytes += sections
    }
  }

  private func branches(
    of arc: Arc,
    hops: UInt8,
    avoiding avoided: [Int],
    _ isShared: Bool,
    _ node: inout LocalNode
  ) -> [Branch] {
    let fanout = node.configuration.pushFanout
    let isNarrow = isShared && isLoaded && 2 * Int(hops) < node.configuration.pushHopLimit
    return Self.branches(
      of: arc,
      own: node.key,
      fanout: isNarrow ? min(fanout, Self.narrowFanout) : fanout,
      avoiding: avoided,
      lossAt: network.massFailureStart,
      leavingOut: isShared ? detached : DetachedMembers(),
      through: node.contacts(afterHops: hops),
      in: node.members,
      random: &node.random
    )
  }
}
