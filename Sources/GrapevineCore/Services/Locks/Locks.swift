/// Decides when this node gets a lock: once every live member that may hold it has agreed.
///
/// A member that agrees promises to refuse lower epochs for the lock, and gives up its own claim.
/// So if two nodes know each other, only one of them gets the lock.
///
/// Each ``LockClaim`` decides its own transitions, and `+Claims` performs their steps. `+Asking`
/// sends the requests. `+Answers` replies to other members' requests and routes their replies.
struct Locks: Sendable {
  var claims: [LockID: LockClaim] = [:]
  var memory: LockMemory
  var possibleHolders: PossibleHolders
  var sessions = LockSessions()
  /// The times at which suspended claims restart, or claims stop waiting for silent members.
  var timers = Heap<LockTimer>()
  var confirmation = Confirmation()
  var nextDue = Instant.never
  /// The sequence number of the latest request.
  var lastSequence: SequenceNumber = 0
  /// The sum of the delays between ``nextDue`` and the time at which the timers actually ran.
  var totalLateness = TimeAmount.zero

  var grace: LockGrace
  var minority: MinorityWait
  var lost: LostLocks = LostLocks()
  var rings: [JoinedRing] = []

  /// The members with which the node is about to reconfirm its locks.
  ///
  /// A confirmation touches every lock, so all confirmation requests in a round are coalesced.
  struct Confirmation: Sendable {
    var members: Set<MemberKey> = []
    var dueAt = Instant.never
    /// The lowest incarnation for which this node hasn't yet handled a report that it is down.
    var incarnation: UInt64 = 0
  }

  init(_ configuration: GossipConfiguration, now: Instant) {
    memory = LockMemory(limit: configuration.lockMemoryLimit)
    possibleHolders = PossibleHolders(limit: configuration.lockMemoryLimit)
    grace = LockGrace(configuration.lockGrace, now: now)
    minority = MinorityWait(configuration)
  }

  /// Returns the epoch of a lock that this node holds, or nil if it doesn't hold the lock.
  func epoch(of id: LockID) -> LockEpoch? { claims[id].flatMap { $0.isHeld ? $0.epoch : nil } }

  /// The held and claimed locks, in a deterministic order.
  var sortedLocks: [LockID] { claims.map(\.key).sorted() }

  /// Returns the time on a clock that stops while this process is late in sending its requests.
  func activeTime(_ now: Instant) -> TimeAmount {
    min(now, nextDue).since(.zero) - totalLateness
  }
}

extension LocalNode {
  /// The initial timeout of a lock request, before any back-off.
  var lockRoundLength: TimeAmount {
    max(
      .nanoseconds(1),
      min(max(interval.eighth, 2 * roundTrip), interval, directReplyTimeout.quarter)
    )
  }

  /// How long a claim waits for a silent member that can't hold the lock.
  ///
  /// This is long enough to try packets, relays, a stream and chains of relays.
  var lockSilenceLimit: TimeAmount { directReplyTimeout.quarter * 13 }
}

// MARK: Members

extension Locks {
  /// Adds a member that joined or came back to all claims.
  ///
  /// The member is asked about held locks too, so that every member knows their epochs.
  mutating func add(
    _ member: MemberKey,
    isReturning: Bool,
    isJoining: Bool,
    _ node: inout LocalNode
  ) {
    // Start a grace period, since this node may have joined a cluster in which locks are held.
    if grace.isNew { beginGrace(&node) }
    if isJoining, node.livePeerCount <= 1 { grace.listeningSince = node.clock }
    grace.isNew = false
    minority.recordArrival(of: member, &node)
    if !minority.permitsClaims || minority.hasClaims { nextDue = min(nextDue, node.clock) }
    if hasRings || minority.isCalling { scheduleHandshake(member, &node) }
    // Ask a returning member to reconfirm its locks. They may have been granted to others, and the
    // member may never learn that it was declared down.
    if isReturning, memory.count > 0 { requestConfirmation(of: member, &node) }
    guard !claims.isEmpty else { return }
    // Wait only two rounds for the member, which is normally still in its grace period. With a
    // longer wait, a member in a crash loop could starve claims.
    possibleHolders.wait(for: member, until: node.clock.advanced(by: 2 * node.lockRoundLength))
    askAgain([member], &node)
  }

  var isInUse: Bool { hasRings || !claims.isEmpty || !sessions.isEmpty }

  /// Why a member is no longer live.
  enum Departure {
    /// It has left, or its exit is confirmed.
    case ended
    /// It fell silent after its liveness connection had closed, which is too little to end a lease.
    case closed
    /// It may only be cut off.
    case silent
  }

  mutating func handleDeparture(of member: MemberKey, _ kind: Departure, _ node: inout LocalNode) {
    if isInUse || minority.isCalling { nextDue = min(nextDue, node.clock) }
    guard kind == .ended || Mutation.majorityTrustsDown.isEnabled else {
      return recordLoss(of: member, kind, &node)
    }
    minority.recordEnd(of: member)
    if isInUse { endLeases(of: member, &node) }
  }

  mutating func forget(_ member: MemberKey, _ node: inout LocalNode) {
    if !sessions.isEmpty { stopWaiting(for: member, &node) }
    if node.tombstones.find(member)?.isReplaced == true { minority.recordEnd(of: member) }
    sessions.forget(member)
    possibleHolders.forget(member)
  }

  /// Reconfirms this node's locks after a report that this node is down.
  ///
  /// The reporter may have acquired those locks, even if this node has refuted the suspicion that
  /// led to the report.
  mutating func handleDownReport(at incarnation: UInt64, _ node: inout LocalNode) {
    guard incarnation >= confirmation.incarnation else { return }
    confirmation.incarnation = incarnation + 1
    guard !Mutation.lockDropsOnReport.isEnabled else { return dropHeldLocks(.contested, &node) }
    grace.listeningSince = node.clock
    minority.requireRollCall(now: node.clock)
    if minority.isEndless { callRollIfNeeded(&node) }
    if !claims.isEmpty { confirm(with: node.livePeers, &node) }
  }

  /// Handles a suspicion of this node by checking whether the suspecting member hears this node.
  ///
  /// A member that can't hear this node may acquire this node's locks. If that member then dies,
  /// only the peers that granted its requests know that the locks changed hands.
  mutating func handleSuspicion(by member: MemberKey, _ node: inout LocalNode) {
    guard hasRings || !claims.isEmpty, node.members.isLive(member) else { return }
    if sessions[member].mayBeDeafSince == nil { sessions[member].mayBeDeafSince = node.clock }
    scheduleHandshake(member, &node)
  }

  /// Asks a member to reconfirm all of its locks with this node.
  mutating func requestConfirmation(of member: MemberKey, _ node: inout LocalNode) {
    sessions[member].handshake.requestsConfirmation = true
    scheduleHandshake(member, &node)
  }

  /// Schedules a confirmation of all locks with `members`, at most one round from now.
  mutating func confirm(with members: [MemberKey], _ node: inout LocalNode) {
    confirmation.members.formUnion(members)
    confirmation.dueAt = min(confirmation.dueAt, node.clock.advanced(by: node.lockRoundLength))
    nextDue = min(nextDue, confirmation.dueAt)
  }
}

// MARK: Grace periods

extension Locks {
  /// Returns the time from which the node may take the locks of a ring.
  func allowedAt(in ring: RingID?, now: Instant) -> Instant {
    guard let lease = lease(in: ring) else { return max(grace.endsAt, minority.endsAt) }
    return lease.isRunning(at: now) ? grace.endsAt : .never
  }

  mutating func beginGrace(_ node: inout LocalNode) {
    grace.extend(to: node.clock + node.configuration.lockGrace, now: node.clock)
    for id in sortedLocks { suspendClaim(id, until: grace.endsAt) }
    if hasRings { node.emit(.peerChanged(node.id)) }
  }
}

extension Locks: SelfVerifying {
  /// Throws if a claim lacks a promise, or waits for a member that has no active session.
  ///
  /// - Complexity: O(claims).
  func verifyInvariants() throws(BrokenInvariant) {
    let active = Set(sessions.active)
    for id in sortedLocks {
      guard let claim = claims[id] else { continue }
      try require(claim.epoch <= memory.epoch(of: id), "a claim is above what was promised")
      try require(
        claim.pending.members.allSatisfy(active.contains),
        "a claim waits for a member without a session"
      )
    }
  }
}
