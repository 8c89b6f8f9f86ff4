/// The locks of a node: it takes one when every live member that may hold it has agreed.
///
/// A member that agrees promises to let nobody have the lock with a lower epoch, and gives up its
/// own claim. So of two nodes that know each other, only one gets it. `+Asking` sends the
/// questions, and `+Answers` answers those of others and handles the replies.
struct Locks: Sendable {
  var claims: [LockID: LockClaim] = [:]
  var memory: LockMemory
  var rivals: LockRivals
  var sessions = LockSessions()
  /// When claims try again after a rest, or have waited long enough for silent members.
  var timers = Heap<LockTimer>()
  var confirmation = Confirmation()
  var nextDue = Instant.never
  /// The sequence number of the latest question.
  var lastSequence: SequenceNumber = 0
  /// The total time by which this process was late for ``nextDue``.
  var lostTime: UInt64 = 0

  /// When the grace period ends, and locks may be taken.
  private(set) var allowedAt: Instant
  /// Since when holders have had the chance to ask this node.
  private var listeningSince: Instant
  /// Whether the node has neither had a peer nor held a lock.
  private(set) var isNew = true
  /// Whether the node has been in a lock ring, and so needs to know each member's dialect.
  private(set) var hasRings = false

  /// The members with which the node is about to confirm its locks.
  ///
  /// That touches every lock, so requests for it are collected for a round.
  struct Confirmation: Sendable {
    var members: Set<MemberKey> = []
    var dueAt = Instant.never
    /// Reports that this node is down count from this incarnation on.
    var incarnation: UInt64 = 0
  }

  init(_ configuration: GossipConfiguration, now: Instant) {
    memory = LockMemory(limit: configuration.lockMemoryLimit)
    rivals = LockRivals(limit: configuration.lockMemoryLimit)
    listeningSince = now
    allowedAt = now.advanced(by: configuration.lockGrace.wholeNanoseconds)
  }

  /// The epoch of a lock that the node holds; nil if it does not.
  func epoch(of id: LockID) -> LockEpoch? { claims[id].flatMap { $0.isHeld ? $0.epoch : nil } }

  /// The locks that are held or claimed, in an order that is the same in every process.
  var sortedLocks: [LockID] { claims.map(\.key).sorted() }

  /// A clock that stands still while this process is late with its questions.
  func askingTime(_ now: Instant) -> UInt64 {
    min(now, nextDue).since(Instant(nanoseconds: lostTime))
  }
}

extension LocalNode {
  /// How long a lock request waits for its answer at first.
  var lockRoundLength: UInt64 {
    max(1, min(max(interval / 8, 2 * roundTrip), interval, questionPatience / 4))
  }

  /// How long a claim waits for a bystander: until packets, relays, a stream and chains of relays
  /// have all been tried.
  var lockSilenceLimit: UInt64 { questionPatience / 4 * 13 }

  /// How late any node may run without losing its locks.
  var shortestPauseLimit: UInt64 { 2 * interval }

  /// How late a member may run before this node could declare it down, with an interval to spare.
  ///
  /// A node adopts another's report after three quarters of its own grace.
  var pauseLimit: UInt64 {
    let grace = interval.multipliedClamping(configuration.suspicionGrace)
    return max(shortestPauseLimit, grace / 4 * 3 + interval / 2)
  }
}

// MARK: Claims

extension Locks {
  /// Begins to take a lock, unless it is held or being taken.
  mutating func claim(_ id: LockID, _ node: inout LocalNode) {
    guard claims[id] == nil else { return }
    claims[id] = LockClaim()
    start(id, &node)
  }

  /// Asks all live members for a new epoch of a lock, as soon as the grace period allows.
  mutating func start(_ id: LockID, _ node: inout LocalNode) {
    guard let former = claims[id] else { return }
    let time = max(allowedAt, rivals.freeAt(id))
    guard node.clock >= time else { return wake(id, at: time) }
    let known = max(memory.epoch(of: id), former.outbidBy)
    var claim = LockClaim()
    claim.epoch = max(Self.leastEpoch(node), known < .max ? known + 1 : .max)
    claim.sequence = takeSequence(&node)
    claim.askingSince = former.epoch > 0 ? former.askingSince : askingTime(node.clock)
    claim.waiting = node.livePeers.map { LockClaim.Wait(member: $0) }
    claims[id] = claim
    memory.promise(id, claim.epoch, to: node.key, node.members)
    for wait in claim.waiting { enqueue(id, for: wait.member, &node) }
    conclude(id, &node)
  }

  /// The time in milliseconds, as far as the generation was one, and some bits of this node's key.
  ///
  /// So an epoch is above earlier ones that no live member remembers, and differs from those on the
  /// other side of a split.
  private static func leastEpoch(_ node: LocalNode) -> LockEpoch {
    let elapsed = node.clock.since(node.startedAt) / 1_000_000
    let (time, overflow) = node.id.generation.addingReportingOverflow(elapsed)
    guard !overflow, time < 1 << 52 else { return 0 }
    return time << 12 | node.key.rawValue & 0xFFF
  }

  /// Stops asking for a lock that isn't held, so that another member's claim comes through.
  mutating func rest(_ id: LockID, until time: Instant) {
    guard let claim = claims[id], claim.epoch > 0, !claim.isHeld else { return }
    claims[id] = LockClaim()
    claims[id]?.outbidBy = claim.outbidBy
    wake(id, at: time)
  }

  private mutating func wake(_ id: LockID, at time: Instant) {
    timers.insert(LockTimer(dueAt: time, lock: id))
    nextDue = min(nextDue, time)
  }

  /// Takes the lock if nobody is in the way, or tells the user that only its holder is.
  mutating func conclude(_ id: LockID, _ node: inout LocalNode) {
    guard let claim = claims[id], claim.epoch > 0, !claim.isHeld else { return }
    let silenceEnd = claim.askingSince + node.lockSilenceLimit
    let rest = silenceEnd - min(silenceEnd, askingTime(node.clock))
    for wait in claim.waiting where wait.member != claim.holder {
      // The next round may end well after the claim has waited long enough.
      if rest > 0, rest < 2 * node.lockRoundLength { wake(id, at: node.clock.advanced(by: rest)) }
      guard rest == 0, isBystander(wait.member, of: id, &node) else { return }
    }
    if let holder = claim.holder, claim.stage(of: holder) != nil {
      if !claim.isQueued { node.tell(.lockQueued(id)) }
      claims[id]?.isQueued = true
      return
    }
    // Bystanders are asked until they answer: that is how they learn who holds the lock.
    claims[id]?.isHeld = true
    // An *outbid* to the claim would look like news of a later grant.
    if !claim.waiting.isEmpty { ignoreEarlierAnswers(about: id, &node) }
    memory.recordGrant(id, claim.epoch)
    isNew = false
    node.metrics.locksGranted += 1
    node.tell(.lockGranted(id, epoch: claim.epoch))
  }

  /// Whether a claim that has waited long enough can do without the answer of a member.
  private func isBystander(_ member: MemberKey, of id: LockID, _ node: inout LocalNode) -> Bool {
    rivals.isBystander(member, of: id, now: node.clock)
      && hasListened(for: longestPauseLimit(node), node)
  }

  /// Whether each holder has asked this node, or has been paused for `pauseLimit`.
  private func hasListened(for pauseLimit: UInt64, _ node: LocalNode) -> Bool {
    node.clock >= listeningSince.advanced(by: pauseLimit).advanced(by: 2 * node.interval)
  }

  private func longestPauseLimit(_ node: LocalNode) -> UInt64 {
    node.livePeers.reduce(node.pauseLimit) { max($0, sessions[$1].dialect.pauseLimit ?? 0) }
  }

  /// Whether a member that this node takes for dead may be a paused holder that it never heard.
  func mayMissPausedHolder(_ node: LocalNode) -> Bool {
    let limit = longestPauseLimit(node)
    return limit / 1_000_000 > node.pauseLimit / 1_000_000 && !hasListened(for: limit, node)
  }
}

// MARK: Members

extension Locks {
  /// Includes a member that joined or came back in all claims.
  ///
  /// It is asked about held locks too, so every member knows their epochs.
  mutating func add(
    _ member: MemberKey,
    isReturning: Bool,
    isJoining: Bool,
    _ node: inout LocalNode
  ) {
    // This node may have come to a cluster with locks.
    if isNew { beginGrace(&node) }
    if isJoining, node.livePeerCount <= 1 { listeningSince = node.clock }
    isNew = false
    if hasRings { greet(member, &node) }
    // Its locks may have been granted again without it, and it may never hear that it was down.
    if isReturning, memory.count > 0 { requestConfirmation(of: member, &node) }
    guard !claims.isEmpty else { return }
    // It is in its grace period, as a rule. To wait longer would let a crash loop starve claims.
    rivals.wait(for: member, until: node.clock.advanced(by: 2 * node.lockRoundLength))
    askAgain([member], &node)
  }

  /// Goes on with the claims that wait for members that are no longer live.
  mutating func handleDeparture(_ node: inout LocalNode) {
    if !sessions.active.isEmpty { nextDue = min(nextDue, node.clock) }
  }

  mutating func forget(_ member: MemberKey, _ node: inout LocalNode) {
    if !sessions.isEmpty { stopWaiting(for: member, &node) }
    sessions.forget(member)
    rivals.forget(member)
  }

  /// Begins to find out which members run an earlier release.
  mutating func enterRing(_ node: inout LocalNode) {
    guard !hasRings else { return }
    hasRings = true
    for member in node.livePeers { greet(member, &node) }
  }

  /// Whether a live member is known to run a release without batches.
  func knowsEarlierRelease(_ node: LocalNode) -> Bool {
    node.livePeers.contains { sessions[$0].dialect.isEarlierRelease }
  }

  /// Handles a report that this node is down: its author may have taken this node's locks.
  ///
  /// That holds even if the node has refuted the suspicion that led to the report.
  mutating func handleDownReport(at incarnation: UInt64, _ node: inout LocalNode) {
    guard incarnation >= confirmation.incarnation else { return }
    confirmation.incarnation = incarnation + 1
    guard !PlantedFault.lockDropsOnReport.isPlanted else { return lose(&node) }
    listeningSince = node.clock
    if !claims.isEmpty { confirm(with: node.livePeers, &node) }
  }

  /// Finds out whether a member that suspects this node can hear it.
  ///
  /// A deaf one takes this node's locks. If it dies, only those that it has asked know of that.
  mutating func handleAccusation(by member: MemberKey, _ node: inout LocalNode) {
    guard hasRings || !claims.isEmpty, node.members.isLive(member) else { return }
    sessions[member].mayBeDeaf = true
    greet(member, &node)
  }

  /// Has a member ask this node again about all its locks.
  private mutating func requestConfirmation(of member: MemberKey, _ node: inout LocalNode) {
    sessions[member].dialect.requestsConfirmation = true
    greet(member, &node)
  }

  /// Asks `members` again about all locks, a round from now at the latest.
  mutating func confirm(with members: [MemberKey], _ node: inout LocalNode) {
    confirmation.members.formUnion(members)
    confirmation.dueAt = min(confirmation.dueAt, node.clock.advanced(by: node.lockRoundLength))
    nextDue = min(nextDue, confirmation.dueAt)
  }
}

// MARK: Pauses

extension Locks {
  /// Whether no member can have declared this node down while it ran late by `lateness`.
  func survives(_ lateness: UInt64, _ node: LocalNode) -> Bool {
    if lateness < node.shortestPauseLimit || PlantedFault.lockOutlastsPause.isPlanted {
      return true
    }
    guard lateness < node.pauseLimit, !PlantedFault.lockIgnoresGrace.isPlanted else { return false }
    return node.livePeers.allSatisfy { lateness < sessions[$0].dialect.pauseLimit ?? 0 }
  }

  mutating func handlePause(lateness: UInt64, _ node: inout LocalNode) {
    guard lateness >= node.shortestPauseLimit else { return }
    // The system may have dropped requests meanwhile.
    listeningSince = node.clock
    guard !survives(lateness, node) else { return }
    // A node that knows no member has nobody to catch up with.
    if node.members.count > 1 { beginGrace(&node) }
    dropHeldLocks(&node)
  }

  private mutating func beginGrace(_ node: inout LocalNode) {
    listeningSince = node.clock
    allowedAt = max(allowedAt, node.clock + node.configuration.lockGrace)
    for id in sortedLocks { rest(id, until: allowedAt) }
    if hasRings { node.tell(.peerChanged(node.id)) }
  }
}

// MARK: The end of a lock

extension Locks {
  /// Releases a lock, or gives up the claim to it.
  mutating func release(_ id: LockID, _ node: inout LocalNode) {
    guard let claim = claims.removeValue(forKey: id) else { return }
    // A holder that missed the claim must learn that it failed, while this node can still say so.
    for wait in claim.waiting where !claim.isHeld && wait.member != claim.holder {
      if rivals.mayHold(wait.member, id) { requestConfirmation(of: wait.member, &node) }
    }
    let reply = LockReply(id: id, epoch: claim.epoch, answer: .released)
    for member in claim.askers where node.members.isLive(member) {
      sessions.activate(member) { $0.released.append(reply) }
      nextDue = min(nextDue, node.clock)
    }
  }

  /// Loses a lock that another node holds too, or has held since.
  mutating func concede(_ id: LockID, _ node: inout LocalNode) {
    node.metrics.locksContested += 1
    drop(id, &node)
  }

  /// Loses all locks and begins a grace period, because the others treat this node as dead.
  mutating func lose(_ node: inout LocalNode) {
    beginGrace(&node)
    dropHeldLocks(&node)
  }

  /// Gives up all locks and claims for good.
  mutating func giveUp(_ node: inout LocalNode) {
    allowedAt = .never
    for id in sortedLocks { drop(id, &node) }
  }

  private mutating func dropHeldLocks(_ node: inout LocalNode) {
    for id in sortedLocks where epoch(of: id) != nil { drop(id, &node) }
  }

  private mutating func drop(_ id: LockID, _ node: inout LocalNode) {
    node.tell(.lockLost(id))
    release(id, &node)
  }
}

extension Locks: SelfVerifying {
  /// Throws if a claim has no promise, or waits for a member that nobody asks; O(claims).
  func verifyInvariants() throws(BrokenInvariant) {
    let active = Set(sessions.active)
    for id in sortedLocks {
      guard let claim = claims[id] else { continue }
      try require(claim.epoch <= memory.epoch(of: id), "a claim is above what was promised")
      try require(claim.epoch > 0 || !claim.isHeld, "a claim that rests is held")
      try require(
        claim.waiting.allSatisfy { active.contains($0.member) },
        "a claim waits for a member without a session"
      )
    }
  }
}
