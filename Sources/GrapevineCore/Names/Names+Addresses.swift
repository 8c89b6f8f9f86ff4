// Addresses of members that can't be right.
extension Names {
  /// Looks for members that live on under this node's own address, where nobody can reach them.
  ///
  /// One that is found at two looks in a row is told, once: another may have had the address until
  /// a moment ago.
  mutating func lookForSharedAddress(inRound round: UInt64, _ node: inout LocalNode) {
    guard round % AddressDoubts.sharingPause == 0 else { return }
    let own = node.endpoint
    var sharing: [MemberKey] = []
    if node.members.liveCount(at: own) != (node.members.isLive(node.slot) ? 1 : 0) {
      for slot in 0..<node.members.count where sharing.count < AddressDoubts.limit {
        guard node.members.endpoint(inSlot: slot) == own, slot != node.slot else { continue }
        if node.members.isLive(slot) { sharing.append(node.members.key(inSlot: slot)) }
      }
    }
    for key in doubts.noteSharing(sharing) {
      guard let slot = node.members.slot(of: key) else { continue }
      node.tell(.addressShared(node.members.id(inSlot: slot), own))
    }
  }

  /// Notes that a member has sent from another address than the one that it tells, and finds out
  /// whether it can be reached at that.
  ///
  /// Now and then it tells the sender which address is known here: if that isn't the sender's own,
  /// two processes share one identity, and never hear each other.
  mutating func noteHeard(
    _ key: MemberKey,
    from source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: key), node.members.isLive(slot) else { return }
    if node.random.chance(1, outOf: 16) { node.confront(slot, at: source) }
    let told = node.members.endpoint(inSlot: slot)
    switch doubts.note(key, told, now: node.clock, interval: node.interval) {
    case .nothing: break
    case .ask:
      let sequence = node.expectAck(for: .addressDoubt)
      if node.ping(slot, sequence) { doubts.noteAsked(key, sequence) }
    case .tell:
      node.tell(.heardButNotReached(node.members.id(inSlot: slot), at: told, heardFrom: source))
    }
  }
}
