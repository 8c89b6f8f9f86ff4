// The entry points for locks and leases.
extension Engine {
  /// Starts acquiring a lock on the terms of its ring; `lockGranted` follows.
  ///
  /// Does nothing if this node already holds or is acquiring the lock, or has left the ring.
  package mutating func claimLock(_ id: LockID, in ring: RingID, now: Instant) {
    tick(now)
    if node.phase == .active { locks.claim(id, in: ring, &node) }
  }

  /// Releases a lock or cancels its acquisition; no event follows, even after a pause.
  package mutating func releaseLock(_ id: LockID, now: Instant) {
    let claim = locks.claims.removeValue(forKey: id)
    tick(now)
    if let claim { locks.announceRelease(of: claim, &node) }
  }

  /// Releases a lock, or returns false if it was lost, which `lockLost` reports.
  package mutating func releaseLock(_ id: LockID, epoch: LockEpoch, now: Instant) -> Bool {
    tick(now)
    guard lockEpoch(of: id) == epoch else { return false }
    locks.release(id, &node)
    return true
  }

  /// Reports that the work under a lost lock has ended, so that the next holder may start.
  package mutating func endWork(under id: LockID, now: Instant) {
    tick(now)
    locks.endWork(under: id, now: node.clock)
  }

  /// Makes every later claim that this node starts or answers exceed `epoch`.
  package mutating func raiseEpoch(of id: LockID, to epoch: LockEpoch, now: Instant) {
    tick(now)
    if epoch > locks.memory.epoch(of: id) {
      locks.memory.promise(id, epoch, to: node.key, now: node.clock)
    }
  }

  /// Returns the epoch of a lock that this node holds, or nil if it doesn't hold the lock.
  package func lockEpoch(of id: LockID) -> LockEpoch? { locks.epoch(of: id) }

  /// Returns whether the node holds a lock at `now`, accounting for time that the engine has not
  /// processed yet.
  package func holds(_ id: LockID, epoch: LockEpoch, now: Instant) -> Bool {
    guard let claim = locks.claims[id], claim.isHeld, claim.epoch == epoch else { return false }
    return locks[leaseIn: claim.ring].isRunning(at: now)
      || locks.minorityWait(in: claim.ring, node) != nil
      || locks.leaseOwner(of: claim.ring) == nil && locks.voting.isAlone(node)
  }

  /// Returns the other member that has probably held this node's lock last, if it is live.
  package func formerHolder(of id: LockID) -> MemberID? {
    guard let key = locks.claims[id]?.holder ?? locks.memory.lastRival(for: id),
      let slot = node.members.slot(of: key), node.members.isLive(slot)
    else { return nil }
    return node.members.id(inSlot: slot)
  }

  /// Returns whether nobody can have held a lock between this node's epoch `own` and `epoch`.
  ///
  /// While this node's lease ran, such a holder would have needed its promise first.
  package func isNext(_ epoch: LockEpoch, after own: LockEpoch, of id: LockID) -> Bool {
    locks.memory.isNext(epoch, after: own, of: id)
  }

  /// Returns whether the node may take locks in a ring.
  package func canAcquireLocks(in ring: RingID? = nil, now: Instant) -> Bool {
    now >= locks.readyAt(in: ring, now: now)
  }

  /// Returns whether the node holds or is acquiring a lock.
  package func isClaiming(_ id: LockID) -> Bool { locks.claims[id] != nil }

  /// Returns the start and the end of the node's lease in a ring, which may just have expired.
  package func leaseTerm(in ring: RingID) -> Range<Instant>? { locks[leaseIn: ring].term }

  /// Returns the status of each ring whose locks the engine grants.
  package func majorities(now: Instant) -> [MajorityStatus] {
    locks.rings.compactMap { locks.status(of: $0, now: now) }
  }
}
