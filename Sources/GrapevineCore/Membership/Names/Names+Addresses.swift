// Detects and reports members that advertise a wrong address.
extension Names {
  /// Reports live members that advertise this node's address, and therefore can't be reached.
  ///
  /// A member is reported once, and only after two consecutive scans, because this node may have
  /// only just taken over the member's address.
  mutating func scanForSharedAddress(inRound round: UInt64, _ node: inout LocalNode) {
    guard round % AddressChecks.scanPeriod == 0 else { return }
    let own = node.endpoint
    var sharing: [MemberKey] = []
    if node.members.liveCount(at: own) != (node.members.isLive(node.slot) ? 1 : 0) {
      for slot in 0..<node.members.count where sharing.count < AddressChecks.limit {
        guard node.members.endpoint(inSlot: slot) == own, slot != node.slot else { continue }
        if node.members.isLive(slot) { sharing.append(node.members.key(inSlot: slot)) }
      }
    }
    for key in addressChecks.recordScan(sharing) {
      guard let slot = node.members.slot(of: key) else { continue }
      node.emit(.addressShared(node.members.id(inSlot: slot), own))
    }
  }

  /// Checks that a member's advertised address works, after its packet came from another address.
  ///
  /// Occasionally this node also pings the packet's source, and includes the advertised address. If
  /// the sender doesn't recognize that address, two processes share one identity. Without this
  /// ping, neither process would ever learn of the other.
  mutating func handleUnexpectedSource(
    _ key: MemberKey,
    from source: Endpoint,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: key), node.members.isLive(slot) else { return }
    if node.random.chance(1, outOf: 16) { node.pingWithStatus(slot, at: source) }
    let advertised = node.members.endpoint(inSlot: slot)
    switch addressChecks.handleMismatch(key, advertised, now: node.clock, interval: node.interval) {
    case .wait: break
    case .ping:
      let sequence = node.expectAck(for: .addressCheck)
      if node.ping(slot, sequence) { addressChecks.recordPing(key, sequence) }
    case .report:
      node.emit(
        .heardButNotReached(node.members.id(inSlot: slot), at: advertised, heardFrom: source)
      )
    }
  }
}
