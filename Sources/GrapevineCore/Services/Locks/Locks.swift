/// Decides when this node gets a lock: under a ``Lease``, once all that may hold it have agreed.
///
/// A member that agrees promises to refuse lower epochs for the lock, and gives up its own claim.
/// So if two nodes ask each other, only one of them gets the lock.
///
/// Each ``LockClaim`` decides its own transitions, and `+Claims` performs their steps. `+Asking`
/// sends the requests. `+Answers` replies to other members' requests and routes their replies.
struct Locks: Sendable {
  var claims: [LockID: LockClaim] = [:]
  var memory: LockMemory
  var sessions = LockSessions()
  /// The times at which suspended claims restart.
  var timers = Heap<LockTimer>()
  var nextDue = Instant.never
  /// The sequence number of the latest request.
  var lastSequence: SequenceNumber = 0
  var lost: LostLocks = LostLocks()
  var rings: [JoinedRing] = []

  var voting: Voting = Voting()
  /// When a node with `minorityWait` takes locks without a lease; never while it has one.
  var wait: (endsAt: Instant, isRunning: Bool) = (.never, false)

  /// The end of the time in which the node takes no locks, so that it meets its cluster first.
  var graceEndsAt: Instant
  /// Whether the node has never had a peer and never held a lock.
  var isNew: Bool = true
  /// Whether no member hears this node.
  var isMute: Bool = false
  /// The lowest incarnation for which this node hasn't yet handled a report that it is down.
  private var unreportedIncarnation: UInt64 = 0

  init(_ configuration: GossipConfiguration, now: Instant) {
    memory = LockMemory(limit: configuration.lockMemoryLimit)
    graceEndsAt = now + configuration.lockGrace
  }

  /// Returns the epoch of a lock that this node holds, or nil if it doesn't hold the lock.
  func epoch(of id: LockID) -> LockEpoch? { claims[id].flatMap { $0.isHeld ? $0.epoch : nil } }

  /// The held and claimed locks, in a deterministic order.
  var sortedLocks: [LockID] { claims.map(\.key).sorted() }
}

extension LocalNode {
  /// The initial timeout of a lock request, before any back-off.
  var lockRoundLength: TimeAmount {
    max(
      .nanoseconds(1),
      min(max(interval.eighth, 2 * roundTrip), interval, directReplyTimeout.quarter)
    )
  }
}

// MARK: Members

extension Locks {
  var isInUse: Bool {
    hasRings || voting.awakeSince != nil || voting.roster != nil
  }

  /// Handles a member that joined or came back, which may hold this node's locks too.
  mutating func add(_ member: MemberKey, _ node: inout LocalNode) {
    // Start a grace period, since this node may have joined a cluster in which locks are held.
    if exchange(&isNew, with: false) { beginGrace(&node) }
    guard isInUse else { return }
    voting.askers.remove(member)
    voting.canvass.hurry(now: node.clock)
    confirmLocks(with: [member], &node)
    followVoting(&node)
  }

  /// Handles a member that is no longer live; it `hasEnded` if it left or its exit is confirmed.
  mutating func handleDeparture(of member: MemberKey, hasEnded: Bool, _ node: inout LocalNode) {
    if !sessions.isEmpty { nextDue = min(nextDue, node.clock) }
    if hasEnded || Mutation.majorityTrustsDown.isEnabled { recordEnd(of: member, &node) }
  }

  mutating func forget(_ member: MemberKey, _ node: inout LocalNode) {
    if !sessions.isEmpty { stopWaiting(for: member, &node) }
    sessions.forget(member)
    voting.askers.remove(member)
  }

  /// Confirms this node's locks after a report that it is down, since the reporter may have them.
  mutating func handleDownReport(at incarnation: UInt64, _ node: inout LocalNode) {
    guard incarnation >= unreportedIncarnation else { return }
    unreportedIncarnation = incarnation + 1
    guard !Mutation.lockDropsOnReport.isEnabled else { return dropHeldLocks(.contested, &node) }
    if !claims.isEmpty { confirmLocks(with: node.livePeers, &node) }
  }

  mutating func handlePause(lateness: TimeAmount, _ node: inout LocalNode) {
    voting.length.recordDelay(lateness, node)
    // The node has missed the changes of its rings.
    if expireLeases(.paused, &node), node.members.count > 1 { beginGrace(&node) }
  }
}

// MARK: Grace periods

extension Locks {
  /// The time from which the node may take locks, if it has a lease.
  var allowedAt: Instant { isMute ? .never : graceEndsAt }

  /// Returns the time from which the node may take the locks of a ring.
  func allowedAt(in ring: RingID?, now: Instant) -> Instant {
    guard !self[leaseIn: ring].isRunning(at: now) else { return allowedAt }
    return leaseOwner(of: ring) == nil ? max(allowedAt, wait.endsAt) : .never
  }

  /// Returns the same time for the hand-over, which may count on the roster's first lease.
  func readyAt(in ring: RingID?, now: Instant) -> Instant {
    let isStarting = !wantsLease || voting.lease.state(now: now) == .starting
    return isStarting && leaseOwner(of: ring) == nil ? allowedAt : allowedAt(in: ring, now: now)
  }

  mutating func beginGrace(_ node: inout LocalNode) {
    graceEndsAt = max(graceEndsAt, node.clock + node.configuration.lockGrace)
    for id in sortedLocks { suspendClaim(id, until: allowedAt) }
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
