/// Sends pushes along trees, under the conditions of the moment.
package struct Trees {
  let network: NetworkHealth
  /// The members that shared pushes leave out.
  let detached: DetachedMembers
  var link: LinkState = .free

  /// Returns whether a member can be relied on to collect or forward shared pushes.
  func canCarry(_ slot: Int, in members: MemberTable) -> Bool {
    !members.isSuspected(slot) && !detached.contains(members.key(inSlot: slot))
  }

  /// Returns whether some member isn't detached.
  func hasCollector(_ node: borrowing LocalNode) -> Bool { detached.count < node.members.liveCount }

  /// Starts a push to all members along `count` trees, which begin at different members.
  func start(_ sections: [UInt8], count: Int, _ node: inout LocalNode) {
    node.metrics.pushesOut += 1
    var used: [Int] = []
    for _ in 0..<count {
      for branch in branches(of: Arc(excluding: node.key), hops: 0, avoiding: used, &node) {
        Self.send(sections, to: branch, hops: 1, &node)
        used.append(branch.slot)
      }
    }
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
      PushHeader(hops: hops, arc: branch.arc).write(to: &bytes)
      bytes += sections
    }
  }

  func branches(of arc: Arc, hops: UInt8, avoiding avoided: [Int] = [], _ node: inout LocalNode)
    -> [Branch]
  {
    Self.branches(
      of: arc,
      own: node.key,
      fanout: node.configuration.pushFanout,
      avoiding: avoided,
      lossAt: network.massFailureStart,
      through: node.contacts(afterHops: hops),
      in: node.members,
      random: &node.random
    )
  }
}
