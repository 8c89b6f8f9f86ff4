// Runs the leases of this node's majority rings, and applies their outcomes to the claims.
extension Locks {
  /// Ends the locks and claims of expired leases; this precedes every input.
  mutating func expireLeases(_ node: inout LocalNode) {
    for index in rings.indices where rings[index].lease?.expire(now: node.clock) == true {
      reportStatus(index, &node)
      guard !Mutation.majorityOutlastsLease.isEnabled else { continue }
      for id in sortedLocks(in: rings[index].id) {
        suspendClaim(id, until: .never)
        if epoch(of: id) != nil { revoke(id, .leaseExpired, &node) }
      }
    }
  }

  mutating func advanceLeases(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode) {
    for index in rings.indices {
      while rings[index].lease?.nextDue ?? .never <= node.clock {
        apply(
          rings[index].lease?.advance(&outgoing, isDamped: grace.isDamped, &node),
          index,
          &node
        )
      }
    }
  }

  mutating func answer(_ request: LeaseRequest, to peer: MemberKey, _ node: inout LocalNode)
    -> LeaseReply
  {
    let askers = index(of: request.ring).flatMap {
      rings[$0].lease?.answer(request, of: peer, &node)
    }
    return LeaseReply(ring: request.ring, askers: askers)
  }

  mutating func handle(
    _ reply: LeaseReply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard peer != node.key, let index = index(of: reply.ring) else { return }
    apply(rings[index].lease?.handleVote(reply.askers, sequence, from: peer, &node), index, &node)
    nextDue = min(nextDue, max(node.clock, rings[index].nextDue))
  }

  /// Stops waiting for the lease of a member that has left, or whose exit this node has checked.
  mutating func endLeases(of member: MemberKey, _ node: inout LocalNode) {
    for index in rings.indices where rings[index].lease != nil {
      rings[index].lease?.recordEnd(of: member, now: node.clock)
      for id in pendingLocks(index) {
        transition(id, &node) { claim, _ in claim.handleEnd(of: member) }
      }
    }
  }

  /// Returns the clearance for a claim that starts now, or nil if its ring needs none.
  mutating func requestClearance(in ring: RingID?, now: Instant) -> Clearance? {
    guard let index = index(of: ring), let round = rings[index].lease?.requestRound(now: now) else {
      return nil
    }
    nextDue = min(nextDue, now)
    return Clearance(round: round)
  }

  private mutating func apply(_ outcome: Lease.Outcome?, _ index: Int, _ node: inout LocalNode) {
    let hasChanged = reportStatus(index, &node)
    guard let outcome else { return }
    if case .renewed = outcome { node.emit(.detail(.leaseRenewed)) }
    for id in pendingLocks(index) {
      transition(id, &node) { claim, _ in claim.handle(outcome) }
      if hasChanged { resumeClaim(id, &node) } else { tryGrant(id, &node) }
    }
  }

  /// Returns a ring's claims that aren't granted yet, at no cost for its held locks.
  private mutating func pendingLocks(_ index: Int) -> [LockID] {
    let pending = rings[index].recentClaims.filter { claims[$0]?.isHeld == false }
    rings[index].recentClaims = pending
    return pending.sorted()
  }

  /// Emits the changes of a ring's status, and returns whether its state has changed.
  @discardableResult
  mutating func reportStatus(_ index: Int, _ node: inout LocalNode) -> Bool {
    guard let status = rings[index].status(now: node.clock) else { return false }
    let previous = exchange(&rings[index].reportedStatus, with: status)
    for mistake in status.mistakes where previous?.mistakes.contains(mistake) != true {
      node.emit(.detail(.majorityMistake(mistake, status)))
    }
    if let zone = status.crowdedZone, zone != previous?.crowdedZone {
      node.emit(.detail(.crowdedZone(zone, status)))
    }
    if status.isAtRisk, previous?.isAtRisk == false, node.isLeaving(node.slot) {
      node.emit(.peerChanged(node.id))
    }
    guard status.state != previous?.state ?? .starting else { return false }
    node.emit(.detail(.majority(status)))
    node.emit(.peerChanged(node.id))
    return true
  }
}
