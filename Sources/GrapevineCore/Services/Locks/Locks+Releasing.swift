// Ends locks and claims, at the user's request or because they are lost.
extension Locks {
  /// Releases a lock, or abandons the claim to it.
  mutating func release(_ id: LockID, _ node: inout LocalNode) {
    if let claim = claims.removeValue(forKey: id) { announceRelease(of: claim, &node) }
  }

  /// Notifies the members that depend on a claim that has been removed.
  mutating func announceRelease(of claim: LockClaim, _ node: inout LocalNode) {
    let reply = LockReply(id: claim.id, epoch: claim.epoch, answer: .released)
    for member in claim.waiters where node.members.isLive(member) {
      sessions.activate(member) { $0.released.append(reply) }
      nextDue = min(nextDue, node.clock)
    }
  }

  /// Gives up a lock that another node also holds, or has held in the meantime.
  mutating func concede(_ id: LockID, _ node: inout LocalNode) {
    node.metrics.locksContested += 1
    revoke(id, .contested, &node)
  }

  /// Starts or ends a time without locks, in which other members consider this node dead.
  mutating func toggleMute(_ node: inout LocalNode) {
    isMute.toggle()
    beginGrace(&node)
    dropHeldLocks(.mute, &node)
    resumeClaims(&node)
  }

  mutating func handleNewGeneration(_ generation: UInt64, _ node: inout LocalNode) {
    memory.advanceClock(to: generation, &node)
    beginGrace(&node)
    dropHeldLocks(.newGeneration, &node)
    // No voter remembers the new instance.
    voting.lease.setEnd(node.clock)
    voting.restartRound(node)
    voting.records.recordEnd(of: node.key)
    for index in rings.indices {
      rings[index].majority?.lease.setEnd(node.clock)
      rings[index].majority?.restart(node)
    }
    if isInUse { nextDue = min(nextDue, node.clock) }
    expireLeases(.newGeneration, &node)
  }

  /// Drops all locks, claims and leases permanently.
  mutating func shutDown(_ node: inout LocalNode) {
    graceEndsAt = .never
    for id in sortedLocks { revoke(id, .stopped, &node) }
    (rings, voting, wait.isRunning) = ([], Voting(), false)
  }

  mutating func dropHeldLocks(_ loss: LockLoss, _ node: inout LocalNode) {
    for id in sortedLocks where epoch(of: id) != nil { revoke(id, loss, &node) }
  }

  mutating func revoke(_ id: LockID, _ loss: LockLoss, _ node: inout LocalNode) {
    guard let claim = claims.removeValue(forKey: id) else { return }
    node.emit(.lockLost(id, loss))
    announceRelease(of: claim, &node)
    guard let index = index(of: claim.ring) else { return }
    lost.add(id, loss, drain: rings[index].terms.drain, &node)
    scheduleTimer(id, at: max(node.clock, lost.blockedUntil(id)))
    rings[index].auditAt = node.clock.advanced(by: node.stopPeriod)
    nextDue = min(nextDue, rings[index].auditAt)
  }

  mutating func endWork(under id: LockID, now: Instant) {
    if let end = lost.endWork(on: id) { scheduleTimer(id, at: max(now, end)) }
  }
}
