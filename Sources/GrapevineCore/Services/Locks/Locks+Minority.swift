// Holds roll calls for ``MinorityWait``, and resumes the claims that have waited.
extension Locks {
  /// Returns whether a claim without a lease may go on; if not, it resumes when the wait ends.
  mutating func passesMinorityWait(_ node: inout LocalNode) -> Bool {
    callRollIfNeeded(&node)
    if !minority.permitsClaims { minority.hasClaims = true }
    return minority.permitsClaims
  }

  mutating func callRollIfNeeded(_ node: inout LocalNode) {
    guard minority.needsRollCall(now: node.clock) else { return }
    let peers = node.livePeers
    minority.beginRollCall(
      presuming: peers.filter { !sessions[$0].dialect.answersHandshakes },
      overdueAt: node.clock.advanced(by: node.lockSilenceLimit)
    )
    _ = minority.advance(liveCount: node.members.liveCount, now: node.clock)
    for member in peers where minority.isCalling { scheduleHandshake(member, &node) }
    nextDue = min(nextDue, node.clock)
  }

  mutating func recordAnswer(from peer: MemberKey, _ node: inout LocalNode) {
    guard minority.isCalling, node.members.isLive(peer) else { return }
    minority.recordAnswer(from: peer)
    nextDue = min(nextDue, node.clock)
  }

  mutating func advanceMinorityWait(_ node: inout LocalNode) {
    if let change = minority.advance(liveCount: node.members.liveCount, now: node.clock) {
      node.emit(.detail(.minority(change)))
      node.emit(.peerChanged(node.id))
      if change == .regainedContact { beginGrace(&node) }
    }
    minority.pingLostRival(&node)
    if minority.permitsClaims, exchange(&minority.hasClaims, with: false) { resumeClaims(&node) }
  }
}
