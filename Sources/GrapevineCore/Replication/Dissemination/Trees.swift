/// Sends pushes along trees, under the conditions of the moment.
package struct Trees {
  let network: NetworkHealth
  /// The members that shared pushes leave out.
  let detached: DetachedMembers
  var link: LinkState = .free
  /// The round trip to distant members; nil until it is measured.
  var roundTrip: TimeAmount?

  /// Returns whether a member can be relied on to collect or forward shared pushes.
  func canCarry(_ slot: Int, in members: MemberTable) -> Bool {
    !members.isSuspected(slot) && !detached.contains(members.key(inSlot: slot))
  }

  /// Returns a lane's first member from a rank on that can carry shared pushes.
  func carrier(
    from rank: Int,
    in lane: Lane,
    of circle: Circle,
    isSelfEligible: Bool = true,
    _ node: borrowing LocalNode
  ) -> Int? {
    let count = circle.count(in: node.members)
    for step in 0..<count {
      let slot = circle.slot(atRank: (rank + step) % count, in: node.members)
      guard isSelfEligible || slot != node.slot, lane.contains(slot, of: circle, in: node.members)
      else { continue }
      if canCarry(slot, in: node.members) { return slot }
    }
    return nil
  }

  /// Returns whether some member isn't detached.
  func hasCollector(_ node: borrowing LocalNode) -> Bool { detached.count < node.members.liveCount }

  /// Starts a push to all members along `count` trees, which begin at different members.
  func start(_ sections: [UInt8], count: Int, _ node: inout LocalNode) {
    node.metrics.pushesOut += 1
    let header = PushHeader(hops: 0, arc: Arc(excluding: node.key))
    var used: [Int] = []
    for _ in 0..<count {
      for branch in branches(after: header, avoiding: used, &node) {
        Self.send(sections, to: branch, hops: 1, &node)
        used.append(branch.slot)
      }
    }
  }

  /// Sends a push straight to every live member if it is small enough, and returns whether it did.
  func sendToEach(_ sections: [UInt8], _ node: inout LocalNode) -> Bool {
    let count = node.livePeerCount
    guard !node.prefersContacts,
      Self.fanout(among: count, size: sections.count, node.configuration) >= count
    else { return false }
    node.metrics.pushesOut += 1
    for slot in node.members.liveSlots(on: Arc(excluding: node.key)) {
      let key = node.members.key(inSlot: slot)
      Self.send(sections, to: Branch(slot: slot, arc: Arc(lower: key, upper: key)), hops: 1, &node)
    }
    return true
  }

  /// Returns whether this node passes on a push with this header.
  static func forwards(_ header: PushHeader, _ node: borrowing LocalNode) -> Bool {
    node.configuration.push == .tree && Int(header.hops) < node.configuration.pushHopLimit
      && (header.arc.lower != node.key || header.arc.upper != node.key)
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
      branch.header(hops: hops).write(to: &bytes)
      bytes += sections
    }
  }

  func branches(after header: PushHeader, avoiding avoided: [Int] = [], _ node: inout LocalNode)
    -> [Branch]
  {
    node.branches(after: header, avoiding: avoided, lossAt: network.massFailureStart)
  }
}
