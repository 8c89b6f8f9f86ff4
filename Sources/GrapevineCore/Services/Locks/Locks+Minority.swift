// Holds roll calls for ``MinorityWait``, and resumes the claims that have waited.
extension Locks {
  /// Returns whether a claim without a lease may go on; if not, it resumes when the wait ends.
  mutating func passesMinorityWait(_ node: inout LocalNode) -> Bool {
    callRollIfNeeded(&node)
    if !minority.permitsClaims { minority.hasClaims = true }
    return minority.permitsClaims
  }

  mutating func setSearching(_ isSearching: Bool, _ node: inout LocalNode) {
    guard minority.isEndless, isSearching != grace.isSearching else { return }
    grace.isSearching = isSearching
    startOver(.minority, &node)
  }

  /// Records a member that may only be cut off, and calls the roll if this node may be the one.
  mutating func recordLoss(of member: MemberKey, _ kind: Departure, _ node: inout LocalNode) {
    guard let slot = node.members.slot(of: member) else { return }
    // A scale-down may kill members in their drain period.
    if minority.isEndless, kind == .closed || node.isLeaving(slot) || node.isVisitor(slot) {
      return minority.recordEnd(of: member)
    }
    let isRival =
      possibleHolders.mayHoldAny(member)
      || rings.contains { node.usesMajority(member, in: $0.scope) != nil }
    minority.recordLoss(inSlot: slot, isRival: isRival && isInUse, node)
    let hasLostMost = minority.hasLostMost(node)
    if minority.isEndless, hasLostMost || minority.haveLossesDoubled {
      minority.requireRollCall(now: node.clock)
      callRollIfNeeded(&node)
    } else if hasLostMost, rings.contains(where: \.waitsInMinority) {
      callRollIfNeeded(&node)
    }
  }

  mutating func callRollIfNeeded(_ node: inout LocalNode) {
    guard minority.needsRollCall(now: node.clock) else { return }
    minority.beginRollCall(overdueAt: node.clock.advanced(by: node.lockSilenceLimit))
    _ = minority.advance(node)
    for member in node.livePeers where minority.isCalling { scheduleHandshake(member, &node) }
    nextDue = min(nextDue, node.clock)
  }

  mutating func recordAnswer(from peer: MemberKey, _ node: inout LocalNode) {
    guard minority.isCalling, node.members.isLive(peer) else { return }
    minority.recordAnswer(from: peer)
    nextDue = min(nextDue, node.clock)
  }

  mutating func advanceMinorityWait(_ node: inout LocalNode) {
    if let change = minority.advance(node) {
      node.emit(.detail(.minority(change)))
      node.emit(.peerChanged(node.id))
      if minority.isEndless {
        grace.isInMinority = minority.isCalling
        startOver(.minority, &node)
      } else if change == .regainedContact {
        beginGrace(&node)
      }
    }
    minority.pingLostRival(&node)
    if minority.permitsClaims, exchange(&minority.hasClaims, with: false) { resumeClaims(&node) }
  }
}
