// Starts, suspends and grants this node's claims.
extension Locks {
  /// Starts acquiring a lock, unless it is already held or claimed.
  mutating func claim(_ id: LockID, in ring: RingID, _ node: inout LocalNode) {
    guard claims[id] == nil, index(of: ring) != nil else { return }
    claims[id] = LockClaim(id, in: ring)
    self[leaseIn: ring].recentClaims.insert(id)
    startClaim(id, &node)
  }

  /// Applies a transition to a claim, and performs the resulting steps.
  mutating func transition(
    _ id: LockID,
    _ node: inout LocalNode,
    _ body: (inout LockClaim) -> [LockClaim.Step]
  ) {
    guard let index = claims.index(forKey: id) else { return }
    for step in body(&claims.values[index]) {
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

  /// Requests a lock from its rivals under a new epoch, as soon as all waits have ended.
  mutating func startClaim(_ id: LockID, _ node: inout LocalNode) {
    guard var claim = claims[id] else { return }
    let (ring, skipsLease) = (claim.ring, Mutation.majorityClaimsWithoutLease.isEnabled)
    let start = skipsLease ? allowedAt : allowedAt(in: ring, now: node.clock)
    let time = max(start, lost.blockedUntil(id))
    guard node.clock >= time else {
      suspendClaim(id, until: .never)
      return scheduleTimer(id, at: time)
    }
    let epoch = memory.nextEpoch(of: id, above: max(claim.outbidBy, voting.epochFloor), &node)
    let pending = PendingReplies(from: rivals(in: ring, node), after: nextSequence(&node))
    var clearance: Clearance?
    if self[leaseIn: ring].isRunning(at: node.clock) || skipsLease {
      clearance = Clearance(round: self[leaseIn: ring].requestRound(now: node.clock))
      nextDue = min(nextDue, node.clock)
    }
    claim.start(epoch: epoch, awaiting: pending, clearance)
    claims[id] = claim
    memory.promise(id, epoch, to: node.key, now: node.clock)
    if leaseOwner(of: ring) == nil { voting.highestEpoch = max(voting.highestEpoch, epoch) }
    for member in pending.members { enqueue(id, for: member, &node) }
    tryGrant(id, &node)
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
      let event = claims[id]?.grantOrQueue()
    else { return }
    node.emit(event)
    guard case .lockGranted = event else { return }
    memory.recordGrant(id, claim.epoch)
    if self[leaseIn: claim.ring].term == nil { memory.lapsedAt = node.clock }
    isNew = false
    node.metrics.locksGranted += 1
  }
}
