// Runs this node's leases, and applies their outcomes to the claims.
extension Locks {
  /// Returns the lease that covers a ring's locks.
  subscript(leaseIn ring: RingID?) -> Lease {
    _read {
      if let index = index(of: ring), let majority = rings[index].majority {
        yield majority.lease
      } else {
        yield voting.lease
      }
    }
    _modify {
      guard let index = index(of: ring), var majority = rings[index].majority.take() else {
        yield &voting.lease
        return
      }
      defer { rings[index].majority = majority }
      yield &majority.lease
    }
  }

  /// Returns a ring if it has a lease of its own, and nil if it shares the roster's.
  func leaseOwner(of ring: RingID?) -> RingID? {
    index(of: ring).flatMap { rings[$0].majority == nil ? nil : ring }
  }

  /// Returns how long a node waits before it does without a lease; nil if it never does.
  func minorityWait(in ring: RingID?, _ node: borrowing LocalNode) -> Duration? {
    leaseOwner(of: ring) != nil || node.configuration.stopsInMinority
      ? nil : node.configuration.minorityWait
  }

  /// Ends the locks and claims of expired leases; this precedes every input.
  ///
  /// - Returns: Whether a lease has expired.
  @discardableResult
  mutating func expireLeases(_ loss: LockLoss, _ node: inout LocalNode) -> Bool {
    var owners: [RingID?] = voting.expire(node) ? [nil] : []
    if !owners.isEmpty { beginMinorityWait(node) }
    for index in rings.indices where rings[index].majority?.lease.expire(now: node.clock) == true {
      owners.append(rings[index].id)
    }
    guard !owners.isEmpty else { return false }
    memory.lapsedAt = node.clock
    reportStatuses(&node)
    for id in sortedLocks where !Mutation.majorityOutlastsLease.isEnabled {
      guard let ring = claims[id]?.ring, owners.contains(leaseOwner(of: ring)) else { continue }
      suspendClaim(id, until: .never)
      if epoch(of: id) != nil, minorityWait(in: ring, node) == nil { revoke(id, loss, &node) }
    }
    return true
  }

  mutating func advanceLeases(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode) {
    for index in rings.indices {
      while rings[index].majority?.lease.nextStepAt ?? .never <= node.clock {
        if skipsRound(in: rings[index].id, node) { continue }
        apply(rings[index].majority?.advanceRound(&outgoing, &node), in: rings[index].id, &node)
      }
    }
    advanceVoting(&outgoing, &node)
  }

  /// Keeps a mute node off the voters' lists, because it couldn't answer claims.
  mutating func skipsRound(in ring: RingID?, _ node: borrowing LocalNode) -> Bool {
    if isMute { self[leaseIn: ring].abandonRound(nextAt: node.clock.advanced(by: node.interval)) }
    return isMute
  }

  mutating func answer(_ request: LeaseRequest, to peer: MemberKey, _ node: inout LocalNode)
    -> Inquiry.Reply
  {
    guard request.size > 0 else { return .vote(answerCanvass(request, of: peer, &node)) }
    let askers = index(of: request.ring).flatMap {
      rings[$0].majority?.answer(request, of: peer, node)
    }
    return .lease(LeaseReply(ring: request.ring, askers: askers))
  }

  mutating func handle(
    _ reply: LeaseReply,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard peer != node.key, let index = index(of: leaseOwner(of: reply.ring)) else { return }
    let outcome = rings[index].majority?.handle(reply.askers, sequence, from: peer, node)
    apply(outcome, in: reply.ring, &node)
    nextDue = min(nextDue, max(node.clock, rings[index].nextDue))
  }

  /// Stops waiting for the leases of a member that has left, or whose exit this node has checked.
  mutating func recordEnd(of member: MemberKey, _ node: inout LocalNode) {
    guard isInUse else { return }
    voting.recordEnd(of: member, node)
    for index in rings.indices { rings[index].majority?.recordEnd(of: member, node) }
    for ring in [nil] + rings.compactMap({ leaseOwner(of: $0.id) }) {
      for id in pendingLocks(under: ring) {
        transition(id, &node) { $0.handleEnd(of: member) }
      }
    }
    followVoting(&node)
  }

  mutating func apply(_ outcome: Lease.Outcome?, in owner: RingID?, _ node: inout LocalNode) {
    reportStatuses(&node)
    guard let outcome else { return }
    if case .renewed = outcome { node.emit(.detail(.leaseRenewed)) }
    var rivalsByRing: [RingID: Set<MemberKey>] = [:]
    let isNew = self[leaseIn: owner].term?.lowerBound == node.clock
    for id in pendingLocks(under: owner) {
      guard let ring = claims[id]?.ring else { continue }
      let required = rivalsByRing[ring] ?? Set(rivals(in: ring, node))
      rivalsByRing[ring] = required
      transition(id, &node) { $0.handle(outcome, rivals: required) }
      if isNew { resumeClaim(id, &node) } else { tryGrant(id, &node) }
    }
  }

  /// Returns the claims under a lease that aren't granted yet, at no cost for the held locks.
  private mutating func pendingLocks(under owner: RingID?) -> [LockID] {
    let pending = self[leaseIn: owner].recentClaims.filter { claims[$0]?.isHeld == false }
    self[leaseIn: owner].recentClaims = pending
    return pending.sorted()
  }

  /// Returns the live members whose agreement a claim needs.
  ///
  /// Beside the listed members, these are the ring's members that may hold a lock without this
  /// lease: they have other settings, or have only just met this node's cluster.
  func rivals(in ring: RingID, _ node: borrowing LocalNode) -> [MemberKey] {
    guard let index = index(of: ring) else { return [] }
    let (lease, scope) = (self[leaseIn: ring], rings[index].scope)
    let (hasMajority, hasLease) = (leaseOwner(of: ring) != nil, lease.isRunning(at: node.clock))
    return node.livePeers.filter { member in
      guard !lease.hasEnded(member, node.members) else { return false }
      guard !lease.listed.contains(member) else { return true }
      guard let usesMajority = node.usesMajority(member, in: scope) else { return false }
      return usesMajority != hasMajority
        || !hasMajority && !(hasLease && voting.askers.contains(member))
    }
  }
}

// MARK: Statuses

extension Locks {
  func status(of ring: JoinedRing, now: Instant) -> MajorityStatus? {
    guard ring.terms.usesEngine else { return nil }
    let lease = ring.majority?.lease ?? voting.lease
    var status = MajorityStatus(
      ring: ring.terms.name,
      state: lease.state(now: now),
      voteCount: lease.voteCount,
      isAtRisk: lease.isAtRisk
    )
    if let majority = ring.majority {
      (status.majorityOf, status.voterCount) = (majority.size, majority.size)
      (status.quorum, status.mistakes) = (majority.quorum, majority.mistakes)
      status.crowdedZone = majority.crowdedZone
      return status
    }
    status.voterCount = voting.records.voters.count
    status.quorum = status.voterCount / 2 + 1
    if status.state == .reached { status.quorum = min(status.quorum, status.voteCount) }
    if status.state == .missing { status.obstacle = voting.obstacle }
    status.goesOn = status.state != .reached && now >= wait.endsAt
    return status
  }

  /// Emits the changes of each ring's status.
  mutating func reportStatuses(_ node: inout LocalNode) {
    for index in rings.indices {
      guard let status = status(of: rings[index], now: node.clock) else { continue }
      let previous = exchange(&rings[index].reportedStatus, with: status)
      if status.state == .reached || status.goesOn { rings[index].hasStarted = true }
      for mistake in status.mistakes where previous?.mistakes.contains(mistake) != true {
        node.emit(.detail(.majorityMistake(mistake, status)))
      }
      if let zone = status.crowdedZone, zone != previous?.crowdedZone {
        node.emit(.detail(.crowdedZone(zone, status)))
      }
      if status.isAtRisk, previous?.isAtRisk == false, node.isLeaving(node.slot) {
        node.emit(.peerChanged(node.id))
      }
      guard
        status.state != previous?.state ?? .starting || status.obstacle != previous?.obstacle
          || status.goesOn != previous?.goesOn ?? false
      else { continue }
      // A default ring's first lease is no news.
      let isNews =
        status.majorityOf != nil || status.state == .missing || previous?.state == .missing
      if isNews { node.emit(.detail(.majority(status))) }
      node.emit(.peerChanged(node.id))
    }
  }
}
