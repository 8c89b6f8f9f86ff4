/// The whole protocol as a deterministic state machine, without clocks, sockets, threads or hidden
/// randomness.
///
/// The same identity, configuration, seed and inputs give the same outputs, byte for byte. Each
/// input carries the current time. After an input, the caller pulls datagrams, stream actions and
/// events until none are left. `nextDeadline` says when to call `advance(to:)`.
package struct Engine: Sendable {
  /// The state that all parts share: identity, members and outbox.
  package internal(set) var node: LocalNode

  // MARK: Replication
  var state = LocalState()
  var heartbeats: Heartbeats
  var statuses: StatusPush
  var replication: Replication

  // MARK: Membership
  var detector: FailureDetector
  var liveness = Liveness()
  var joins = Joins()
  var admission: Admission = Admission()
  var minority: Minority = Minority()
  var names = Names()

  // MARK: Services
  var queries = Queries()
  var locks: Locks
  var inquiries: Inquiries
  var messaging = Messaging()

  /// Creates a node that knows only itself.
  ///
  /// - Precondition: `configuration` is valid, and the name has 1 to 255 bytes.
  package init(
    id: MemberID,
    endpoint: Endpoint,
    configuration: GossipConfiguration,
    seed: UInt64,
    now: Instant
  ) {
    precondition((1...255).contains(id.name.utf8.count), "a name of \(id.name.utf8.count) bytes")
    node = LocalNode(
      id: id,
      endpoint: endpoint,
      configuration: configuration,
      seed: seed,
      now: now
    )
    statuses = StatusPush(node)
    replication = Replication(node)
    inquiries = Inquiries(node)
    locks = Locks(configuration, now: now)
    detector = FailureDetector(node)
    heartbeats = Heartbeats(&node)
  }

  /// Advances the clock and detects process pauses; a `now` in the past leaves the clock unchanged.
  mutating func tick(_ now: Instant) {
    let before = node.clock
    node.clock = max(node.clock, now)
    // This comes last, so that a pause is given as the reason for the locks that it has cost.
    defer { if locks.isInUse { locks.expireLeases(.leaseExpired, &node) } }
    let lateness = node.clock.since(heartbeats.nextRoundAt)
    guard !node.isSuperseded, lateness > node.interval.half else { return }
    heartbeats.rescheduleRound(at: node.clock)
    detector.handlePause(lateness: lateness, since: before, &node)
    locks.handlePause(lateness: lateness, &node)
    queries.checkups.reporter.pausedAt = node.clock
  }
}

// MARK: Timers
extension Engine {
  /// Runs all timers that are due at `now`.
  ///
  /// Calling this before `nextDeadline` does nothing.
  package mutating func advance(to now: Instant) {
    tick(now)
    expireStreams()
    advanceJoins()
    // Any step below may free a stream that a join is waiting for, or end a join.
    defer { advanceJoins() }
    guard !node.isSuperseded else { return }
    names.advanceCheck(&node)
    while let result = names.nextTakeoverResult(&node) { self.completeTakeover(result) }
    if node.clock >= state.nextDue {
      let base = ownVersion
      state.expireKeys(&node)
      pushOwnState(since: base)
    }
    if node.clock >= heartbeats.nextRoundAt { runRound() }
    guard !node.isSuperseded else { return }
    if node.clock >= heartbeats.nextEarlyAt {
      let observers = detector.currentObservers(&node)
      heartbeats.sendEarly(to: observers, networkHealth, isFlooded: isFlooded, &node)
    }
    if node.clock >= replication.hintsDueAt {
      replication.sendHints(to: detector.currentObservers(&node), networkHealth, &node)
    }
    detectFailures()
    if locks.hasRings { auditAnnouncements() }
    if node.clock >= statuses.pending.dueAt {
      announceUpdate(after: statuses.flush(networkHealth, &node))
    }
    if node.clock >= replication.pushesDueAt { replication.advancePushes(networkHealth, &node) }
    replication.sendDuePulls(&node)
    if !queries.replication.waits.isEmpty { ask(queries.replication.advance(company, &node)) }
    if !queries.reachability.checks.isEmpty { queries.reachability.advance(&node) }
    if node.clock >= queries.checkups.nextDue { ask(queries.checkups.advance(&node)) }
    ask(locks.advance(&node))
    if node.clock >= messaging.nextDue { messaging.advance(&node) }
    advanceLeave()
    joins.leaving?.pingSilent(&node)
    if node.clock >= replication.downloadDueAt { resumeStreams() }
  }

  /// When to call `advance(to:)` next.
  ///
  /// Right after `advance(to:)` returns, this deadline is always in the future.
  package var nextDeadline: Instant { earliestDeadline }

  /// The same for a caller that holds the engine `inout`, from which a plain getter copies 4 kB.
  package var nextDeadlineInPlace: Instant { mutating get { earliestDeadline } }

  @inline(__always)
  private var earliestDeadline: Instant {
    var deadline = min(streamDeadline, joins.joining.nextDue(node))
    if !joins.pending.isEmpty {
      let limit = node.configuration.joinStreamLimit
      deadline = min(deadline, joins.nextDue(node.streams, streamLimit: limit))
    }
    guard !node.isSuperseded else { return deadline }
    deadline = min(deadline, heartbeats.nextDue)
    deadline = min(deadline, min(names.nextDue, messaging.nextDue))
    deadline = min(deadline, min(detector.nextDue, statuses.pending.dueAt))
    deadline = min(deadline, replication.nextDue)
    deadline = min(deadline, queries.nextDue, locks.nextDue)
    if let leaving = joins.leaving { deadline = min(deadline, leaving.nextDue(after: node.clock)) }
    return node.phase == .active ? min(deadline, state.nextDue) : deadline
  }

  private mutating func runRound() {
    let lateness = node.clock.since(heartbeats.nextRoundAt)
    detector.health.recordTick(lateness: lateness, interval: node.interval, now: node.clock)
    heartbeats.beginRound(&node)
    statuses.beginRound()
    // Acks are rare, so decay the estimate. Otherwise one slow ack would inflate timeouts forever.
    node.pingTimes.decay()
    node.connections.beginRound(interval: node.interval)
    for key in node.expireMembers() { forgetMember(key) }
    node.members.updateCachedLists { $0.beginRound() }
    heartbeats.recordMemberCount(node.members.count)
    if minority.lossCount > 0 { reviewConnectivity() }
    if !queries.checkups.crashes.isEmpty { queries.checkups.crashes.expire(now: node.clock) }
    inquiries.expireRelays(&node)
    node.acks.expire(interval: node.interval, now: node.clock)
    if node.phase == .left {
      let lifetime = TimeAmount(node.configuration.memberExpiry)
      if node.clock.since(node.members[node.slot].departedAt) >= lifetime {
        stopAfterLeaving(successor: node.id)
      }
      guard !node.isSuperseded else { return }
    }
    runReplicationRound()
    if state.compact(&node) { announceUpdate() }
    names.scanForSharedAddress(inRound: heartbeats.roundCount, &node)
    if node.phase == .active { injectFaults() }
    let observers = detector.currentObservers(&node)
    let network = networkHealth
    let widensFanout = statuses.isFlooded(network, node)
    heartbeats.sendScheduled(to: observers, network, widensFanout: widensFanout, &node)
    if let silent = detector.runSample(inRound: heartbeats.roundCount, &node) {
      replication.syncWithoutPackets(with: silent, &node)
    }
    if !node.members.newRosters.isEmpty { readRosters() }
    if locks.isInUse, node.phase == .active { reviewVoters() }
    let voters = locks.isInUse ? locks.voting.records.voters : []
    liveness.runRound(observing: detector.observations, voters: voters, &node)
    heartbeats.attemptReconnect(&node)
    announceCluster(to: observers)
    if messaging.hasChannels { messaging.runRound(isLossy: network.isLossy, &node) }
  }

  private mutating func runReplicationRound() {
    let network = networkHealth
    for stream in replication.beginRound(network, &node) { fail(stream, .interrupted, .abort) }
    replication.endRound(network, &node)
  }

  /// Injects a needless refutation or a spurious suspicion; see ``InjectedFaults``.
  private mutating func injectFaults() {
    if node.injectedFaults.fires(at: .needlessRefutation),
      node.members.status(node.slot).incarnation < .max - 1
    {
      node.members.update(node.slot) {
        $0.status = MemberStatus(incarnation: $0.status.incarnation + 1)
      }
      node.metrics.refutations += 1
      pushStatus(of: node.key)
    }
    if let suspected = detector.injectSuspicion(&node) { pushStatus(of: suspected) }
  }
}
