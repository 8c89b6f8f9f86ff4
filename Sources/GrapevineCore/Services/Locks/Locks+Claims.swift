// Starts, suspends and grants this node's claims.
extension Locks {
  /// Starts acquiring a lock, unless it is already held or claimed.
  mutating func claim(_ id: LockID, in ring: RingID?, _ node: inout LocalNode) {
    guard claims[id] == nil, ring == nil || index(of: ring) != nil else { return }
    claims[id] = LockClaim(id, in: ring)
    if let index = index(of: ring), rings[index].lease != nil {
      rings[index].recentClaims.insert(id)
    }
    startClaim(id, &node)
  }

  /// Applies a transition to a claim, and performs the resulting steps.
  mutating func transition(
    _ id: LockID,
    _ node: inout LocalNode,
    _ body: (inout LockClaim, inout LocalNode) -> [LockClaim.Step]
  ) {
    guard let index = claims.index(forKey: id) else { return }
    for step in body(&claims.values[index], &node) {
      switch step {
      case .ask(let members):
        // Replies that are already in flight may predate a grant to another node.
        if epoch(of: id) != nil { ignoreEarlierReplies(about: id, &node) }
        for member in members { enqueue(id, for: member, &node) }
      case .retryLater(let member): sessions[member].refused.append(id)
      case .recordGrant(let epoch): memory.recordGrant(id, epoch)
      case .backOff:
        let delay = .nanoseconds(1) + node.random.time(below: node.interval.quarter)
        suspendClaim(id, until: node.clock.advanced(by: delay))
      case .restart: startClaim(id, &node)
      case .concede: concede(id, &node)
      }
    }
  }

  mutating func resumeClaims(_ node: inout LocalNode) {
    for id in sortedLocks { resumeClaim(id, &node) }
  }

  /// Continues a claim after a wait has ended.
  mutating func resumeClaim(_ id: LockID, _ node: inout LocalNode) {
    if claims[id]?.phase == .suspended { startClaim(id, &node) } else { tryGrant(id, &node) }
  }

  /// Requests a lock from all live members under a new epoch, as soon as all waits have ended.
  mutating func startClaim(_ id: LockID, _ node: inout LocalNode) {
    guard var claim = claims[id] else { return }
    let blockedUntil = max(possibleHolders.blockedUntil(id), lost.blockedUntil(id))
    let time = max(grace.endsAt, blockedUntil, memory.nextClaimTime(of: id, by: node.key))
    guard node.clock >= time, hasQuorum(in: claim.ring, &node) else {
      suspendClaim(id, until: .never)
      return scheduleTimer(id, at: node.clock < time ? time : .never)
    }
    let epoch = memory.nextEpoch(of: id, above: claim.outbidBy, &node)
    let pending = PendingReplies(from: node.livePeers, after: nextSequence(&node))
    let clearance = requestClearance(in: claim.ring, now: node.clock)
    claim.start(epoch: epoch, awaiting: pending, clearance, at: activeTime(node.clock))
    claims[id] = claim
    memory.promise(id, epoch, to: node.key, &node)
    for member in pending.members { enqueue(id, for: member, &node) }
    tryGrant(id, &node)
  }

  /// Returns whether the node reaches enough members for a ring's claims to go on.
  private mutating func hasQuorum(in ring: RingID?, _ node: inout LocalNode) -> Bool {
    guard let lease = lease(in: ring) else { return passesMinorityWait(&node) }
    return lease.isRunning(at: node.clock) || Mutation.majorityClaimsWithoutLease.isEnabled
  }

  /// Suspends a pending claim until `time`, so that another member's claim can succeed.
  mutating func suspendClaim(_ id: LockID, until time: Instant) {
    if claims[id]?.suspend() == true { scheduleTimer(id, at: time) }
  }

  mutating func scheduleTimer(_ id: LockID, at time: Instant) {
    guard time != .never else { return }
    timers.insert(LockTimer(dueAt: time, lock: id))
    nextDue = min(nextDue, time)
  }

  /// Grants the lock if no member blocks the claim, or notifies the user if only the holder blocks
  /// it.
  mutating func tryGrant(_ id: LockID, _ node: inout LocalNode) {
    guard let claim = claims[id], claim.phase == .requested, claim.isCleared,
      hasQuorum(in: claim.ring, &node)
    else { return }
    let silenceEnd = claim.requestedAt + node.lockSilenceLimit
    let remaining = silenceEnd - activeTime(node.clock)
    for member in claim.pending.members where member != claim.holder {
      // Set a timer, since the next round may end long after the silence limit.
      if remaining > .zero, remaining < 2 * node.lockRoundLength {
        scheduleTimer(id, at: node.clock.advanced(by: remaining))
      }
      guard remaining == .zero, canSkip(member, for: claim, &node) else { return }
    }
    guard let event = claims[id]?.grantOrQueue() else { return }
    node.emit(event)
    guard case .lockGranted = event else { return }
    // Ignore outstanding replies: a delayed *outbid* would look like a grant to another member.
    if !claim.pending.members.isEmpty { ignoreEarlierReplies(about: id, &node) }
    memory.recordGrant(id, claim.epoch)
    grace.isNew = false
    node.metrics.locksGranted += 1
  }

  /// Returns whether a claim that has reached the silence limit can skip a member's reply.
  private func canSkip(_ member: MemberKey, for claim: LockClaim, _ node: inout LocalNode) -> Bool {
    guard possibleHolders.hasTimedOut(member, now: node.clock) else { return false }
    // The clearance covers every member that needs a lease.
    if claim.clearance != nil, let index = index(of: claim.ring),
      node.usesMajority(member, in: rings[index].scope) == true
    {
      return true
    }
    return !possibleHolders.mayHold(member, claim.id) && hasHeardAllHolders(node)
  }
}
