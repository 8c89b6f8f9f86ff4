/// Decides when this node gets a lock: once every live member that may hold it has agreed.
///
/// A member that agrees promises to refuse lower epochs for the lock, and gives up its own claim.
/// So if two nodes know each other, only one of them gets the lock. `+Asking` sends the requests.
/// `+Answers` replies to other members' requests and handles their replies.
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

  /// The end of the grace period, after which locks may be acquired.
  private(set) var graceEndsAt: Instant
  /// The time since which this node has been able to receive requests from lock holders.
  private var listeningSince: Instant
  /// Whether the node has never had a peer and never held a lock.
  private(set) var isNew = true
  /// Whether the node has joined a lock ring, and so needs to know which members support batches.
  private(set) var hasRings = false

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
    listeningSince = now
    graceEndsAt = now.advanced(by: TimeAmount(configuration.lockGrace))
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

  /// How long any node can be paused without losing its locks, regardless of settings.
  var minimumPauseLimit: TimeAmount { 2 * interval }

  /// How long a member can be paused before this node could declare it down, minus one interval.
  ///
  /// A node adopts another member's down report after three quarters of its own suspicion grace.
  var pauseLimit: TimeAmount {
    let grace = interval * configuration.suspicionGrace
    return max(minimumPauseLimit, grace.quarter * 3 + interval.half)
  }
}

// MARK: Claims

extension Locks {
  /// Starts acquiring a lock, unless it is already held or claimed.
  mutating func claim(_ id: LockID, _ node: inout LocalNode) {
    guard claims[id] == nil else { return }
    claims[id] = LockClaim()
    startClaim(id, &node)
  }

  /// Requests a lock from all live members under a new epoch, as soon as the grace period allows.
  mutating func startClaim(_ id: LockID, _ node: inout LocalNode) {
    guard let previous = claims[id] else { return }
    let time = max(graceEndsAt, possibleHolders.blockedUntil(id))
    guard node.clock >= time else { return scheduleTimer(id, at: time) }
    let known = max(memory.epoch(of: id), previous.outbidBy)
    var claim = LockClaim()
    claim.epoch = max(Self.minimumEpoch(node), known < .max ? known + 1 : .max)
    claim.sequence = nextSequence(&node)
    claim.requestedAt = previous.epoch > 0 ? previous.requestedAt : activeTime(node.clock)
    claim.pendingReplies = node.livePeers.map { LockClaim.PendingReply(member: $0) }
    claims[id] = claim
    memory.promise(id, claim.epoch, to: node.key, node.members)
    for pending in claim.pendingReplies { enqueue(id, for: pending.member, &node) }
    tryGrant(id, &node)
  }

  /// Returns the lowest epoch for a new claim, built from the time and 12 bits of this node's key.
  ///
  /// The time is the generation plus the uptime; by default, the generation is the start time in
  /// milliseconds. A new epoch therefore exceeds earlier epochs even if no live member remembers
  /// them. It also differs from the epochs on the other side of a partition.
  private static func minimumEpoch(_ node: LocalNode) -> LockEpoch {
    let elapsed = node.clock.since(node.startedAt).wholeMilliseconds
    let (time, overflow) = node.id.generation.addingReportingOverflow(elapsed)
    guard !overflow, time < 1 << 52 else { return 0 }
    return time << 12 | node.key.rawValue & 0xFFF
  }

  /// Suspends a pending claim until `time`, so that another member's claim can succeed.
  mutating func suspendClaim(_ id: LockID, until time: Instant) {
    guard let claim = claims[id], claim.epoch > 0, !claim.isHeld else { return }
    claims[id] = LockClaim()
    claims[id]?.outbidBy = claim.outbidBy
    scheduleTimer(id, at: time)
  }

  private mutating func scheduleTimer(_ id: LockID, at time: Instant) {
    timers.insert(LockTimer(dueAt: time, lock: id))
    nextDue = min(nextDue, time)
  }

  /// Grants the lock if no member blocks the claim, or notifies the user if only the holder blocks
  /// it.
  mutating func tryGrant(_ id: LockID, _ node: inout LocalNode) {
    guard let claim = claims[id], claim.epoch > 0, !claim.isHeld else { return }
    let silenceEnd = claim.requestedAt + node.lockSilenceLimit
    let remaining = silenceEnd - activeTime(node.clock)
    for pending in claim.pendingReplies where pending.member != claim.holder {
      // Set a timer, since the next round may end long after the silence limit.
      if remaining > .zero, remaining < 2 * node.lockRoundLength {
        scheduleTimer(id, at: node.clock.advanced(by: remaining))
      }
      guard remaining == .zero, canSkip(pending.member, for: id, &node) else { return }
    }
    if let holder = claim.holder, claim.stage(of: holder) != nil {
      if !claim.isQueued { node.emit(.lockQueued(id)) }
      claims[id]?.isQueued = true
      return
    }
    // Keep asking the skipped members until they reply, so that they learn who holds the lock.
    claims[id]?.isHeld = true
    // Ignore outstanding replies: a delayed *outbid* would look like a grant to another member.
    if !claim.pendingReplies.isEmpty { ignoreEarlierReplies(about: id, &node) }
    memory.recordGrant(id, claim.epoch)
    isNew = false
    node.metrics.locksGranted += 1
    node.emit(.lockGranted(id, epoch: claim.epoch))
  }

  /// Returns whether a claim that has reached the silence limit can skip a member's reply.
  private func canSkip(_ member: MemberKey, for id: LockID, _ node: inout LocalNode) -> Bool {
    possibleHolders.canSkip(member, for: id, now: node.clock)
      && hasListened(for: longestPauseLimit(node), node)
  }

  /// Returns whether this node has listened for long enough to have heard from every holder.
  ///
  /// A holder that is still silent must have been paused for at least `pauseLimit`.
  private func hasListened(for pauseLimit: TimeAmount, _ node: LocalNode) -> Bool {
    node.clock >= listeningSince.advanced(by: pauseLimit).advanced(by: 2 * node.interval)
  }

  private func longestPauseLimit(_ node: LocalNode) -> TimeAmount {
    node.livePeers.reduce(node.pauseLimit) {
      max($0, sessions[$1].batchSupport.pauseLimit ?? .zero)
    }
  }

  /// Returns whether a member that appears dead may be a paused holder that never contacted this
  /// node.
  func mayMissPausedHolder(_ node: LocalNode) -> Bool {
    let limit = longestPauseLimit(node)
    return limit.wholeMilliseconds > node.pauseLimit.wholeMilliseconds
      && !hasListened(for: limit, node)
  }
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
    if isNew { beginGrace(&node) }
    if isJoining, node.livePeerCount <= 1 { listeningSince = node.clock }
    isNew = false
    if hasRings { scheduleHandshake(member, &node) }
    // Ask a returning member to reconfirm its locks. They may have been granted to others, and the
    // member may never learn that it was declared down.
    if isReturning, memory.count > 0 { requestConfirmation(of: member, &node) }
    guard !claims.isEmpty else { return }
    // Wait only two rounds for the member, which is normally still in its grace period. With a
    // longer wait, a member in a crash loop could starve claims.
    possibleHolders.wait(for: member, until: node.clock.advanced(by: 2 * node.lockRoundLength))
    askAgain([member], &node)
  }

  /// Schedules an immediate check of the claims that wait for members that are no longer live.
  mutating func handleDeparture(at now: Instant) {
    if !sessions.active.isEmpty { nextDue = min(nextDue, now) }
  }

  mutating func forget(_ member: MemberKey, _ node: inout LocalNode) {
    if !sessions.isEmpty { stopWaiting(for: member, &node) }
    sessions.forget(member)
    possibleHolders.forget(member)
  }

  /// Starts detecting which members run a release without batches.
  mutating func enterRing(_ node: inout LocalNode) {
    guard !hasRings else { return }
    hasRings = true
    for member in node.livePeers { scheduleHandshake(member, &node) }
  }

  /// Returns whether any live member is known to run a release without batches.
  func knowsEarlierRelease(_ node: LocalNode) -> Bool {
    node.livePeers.contains { sessions[$0].batchSupport.isEarlierRelease }
  }

  /// Reconfirms this node's locks after a report that this node is down.
  ///
  /// The reporter may have acquired those locks, even if this node has refuted the suspicion that
  /// led to the report.
  mutating func handleDownReport(at incarnation: UInt64, _ node: inout LocalNode) {
    guard incarnation >= confirmation.incarnation else { return }
    confirmation.incarnation = incarnation + 1
    guard !Mutation.lockDropsOnReport.isEnabled else { return loseAll(&node) }
    listeningSince = node.clock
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
  private mutating func requestConfirmation(of member: MemberKey, _ node: inout LocalNode) {
    sessions[member].batchSupport.requestsConfirmation = true
    scheduleHandshake(member, &node)
  }

  /// Schedules a confirmation of all locks with `members`, at most one round from now.
  mutating func confirm(with members: [MemberKey], _ node: inout LocalNode) {
    confirmation.members.formUnion(members)
    confirmation.dueAt = min(confirmation.dueAt, node.clock.advanced(by: node.lockRoundLength))
    nextDue = min(nextDue, confirmation.dueAt)
  }
}

// MARK: Pauses

extension Locks {
  /// Returns whether a pause of `lateness` is too short for any member to have declared this node
  /// down.
  func survivesPause(_ lateness: TimeAmount, _ node: LocalNode) -> Bool {
    if lateness < node.minimumPauseLimit || Mutation.lockOutlastsPause.isEnabled {
      return true
    }
    guard lateness < node.pauseLimit, !Mutation.lockIgnoresGrace.isEnabled else { return false }
    return node.livePeers.allSatisfy { lateness < sessions[$0].batchSupport.pauseLimit ?? .zero }
  }

  mutating func handlePause(lateness: TimeAmount, _ node: inout LocalNode) {
    guard lateness >= node.minimumPauseLimit else { return }
    // Restart the listening period: the operating system may have dropped requests during the
    // pause.
    listeningSince = node.clock
    guard !survivesPause(lateness, node) else { return }
    // A node without other members has no updates to wait for, so it needs no grace period.
    if node.members.count > 1 { beginGrace(&node) }
    dropHeldLocks(&node)
  }

  private mutating func beginGrace(_ node: inout LocalNode) {
    listeningSince = node.clock
    graceEndsAt = max(graceEndsAt, node.clock + node.configuration.lockGrace)
    for id in sortedLocks { suspendClaim(id, until: graceEndsAt) }
    if hasRings { node.emit(.peerChanged(node.id)) }
  }
}

// MARK: Releasing and losing locks

extension Locks {
  /// Releases a lock, or abandons the claim to it.
  mutating func release(_ id: LockID, _ node: inout LocalNode) {
    guard let claim = claims.removeValue(forKey: id) else { return }
    // Request a confirmation from each possible holder that may have missed the abandoned claim. A
    // holder must learn that the claim failed, and only this node can confirm the failure.
    for pending in claim.pendingReplies where !claim.isHeld && pending.member != claim.holder {
      if possibleHolders.mayHold(pending.member, id) {
        requestConfirmation(of: pending.member, &node)
      }
    }
    let reply = LockReply(id: id, epoch: claim.epoch, answer: .released)
    for member in claim.contenders where node.members.isLive(member) {
      sessions.activate(member) { $0.released.append(reply) }
      nextDue = min(nextDue, node.clock)
    }
  }

  /// Gives up a lock that another node also holds, or has held in the meantime.
  mutating func concede(_ id: LockID, _ node: inout LocalNode) {
    node.metrics.locksContested += 1
    revoke(id, &node)
  }

  /// Drops all held locks and starts a grace period, because other members consider this node dead.
  mutating func loseAll(_ node: inout LocalNode) {
    beginGrace(&node)
    dropHeldLocks(&node)
  }

  /// Drops all locks and claims permanently.
  mutating func shutDown(_ node: inout LocalNode) {
    graceEndsAt = .never
    for id in sortedLocks { revoke(id, &node) }
  }

  private mutating func dropHeldLocks(_ node: inout LocalNode) {
    for id in sortedLocks where epoch(of: id) != nil { revoke(id, &node) }
  }

  private mutating func revoke(_ id: LockID, _ node: inout LocalNode) {
    node.emit(.lockLost(id))
    release(id, &node)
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
      try require(claim.epoch > 0 || !claim.isHeld, "a claim that rests is held")
      try require(
        claim.pendingReplies.allSatisfy { active.contains($0.member) },
        "a claim waits for a member without a session"
      )
    }
  }
}
