/// Checks the engine's internal consistency and resource limits, for tests and simulations.
extension Engine: SelfVerifying {
  /// Throws if the state is inconsistent or exceeds a limit; O(all entries).
  package func verifyInvariants() throws(BrokenInvariant) {
    try verifyInvariants(of: node.configuration)
  }

  /// Throws if the state is inconsistent or exceeds a limit of `configuration`.
  package func verifyInvariants(
    of configuration: GossipConfiguration
  ) throws(BrokenInvariant) {
    try node.members.verifyInvariants()
    try require(node.members.contains(node.key), "the node itself is not among its members")
    try require(node.phase != .left || !node.members.isLive(node.slot), "it left, yet lives")
    try verifyLimits(of: configuration)
    for slot in 0..<node.members.count {
      try require(
        node.tombstones.find(node.members.key(inSlot: slot)) == nil,
        "a listed member has a tombstone"
      )
      let entryCount = node.members.state(slot).entryCount
      try require(
        entryCount <= configuration.entryLimit + ReservedKeys.count,
        "\(entryCount) entries of a member"
      )
    }
    try verifyObservations(of: configuration)
    try verifySuspicions()
    try verifyPendingRequests(of: configuration)
    try verifyDissemination(of: configuration)
    try locks.verifyInvariants()
  }

  /// Returns the progress of an instance's replica, or nil if the instance is unknown.
  ///
  /// Callers use this to check that a replica never moves backward. ``verifyInvariants()`` can't
  /// check that, because it sees only the current state.
  package func progress(of key: MemberKey) -> Progress? {
    node.members.slot(of: key).map { node.members.state($0).progress }
  }

  /// Throws if any resource exceeds its limit in `configuration`; O(streams).
  ///
  /// This is cheap enough to call after every input.
  package func verifyLimits(of configuration: GossipConfiguration) throws(BrokenInvariant) {
    try require(node.members.count <= configuration.memberLimit, "\(node.members.count) members")
    try require(
      node.tombstones.count <= configuration.memberTombstoneLimit,
      "\(node.tombstones.count) member tombstones"
    )
    // Allow slack: the last update may use more memory than its size, for example by growing a key
    // table.
    let stateLimit = configuration.remoteStateLimit
    try require(
      node.remoteStateSize <= stateLimit + stateLimit / 2 + 32_768,
      "\(node.remoteStateSize) bytes of others' state"
    )
    try require(
      heartbeats.seeds.count <= configuration.seedLimit,
      "\(heartbeats.seeds.count) seeds"
    )
    try require(joins.pending.count <= configuration.joinLimit, "\(joins.pending.count) joins")
    try require(
      detector.observations.count < configuration.memberLimit,
      "\(detector.observations.count) observed members"
    )
    try require(
      detector.suspicions.count < node.members.count,
      "\(detector.suspicions.count) suspected members"
    )
    try require(
      detector.challenges.pending.count <= configuration.verificationLimit,
      "\(detector.challenges.pending.count) checks of reports that a member is down"
    )
    try require(
      inquiries.relays.count <= configuration.relayLimit,
      "\(inquiries.relays.count) indirect probes for others"
    )
    try require(
      queries.replication.waits.count <= configuration.replicationWaitLimit,
      "\(queries.replication.waits.count) waits for replication"
    )
    try require(inquiries.routeCount < node.members.count, "\(inquiries.routeCount) detours")
    try require(
      queries.reachability.checks.count <= reachabilityCheckLimit,
      "\(queries.reachability.checks.count) attempts to reach"
    )
    try require(names.takeovers.count <= Takeover.limit, "\(names.takeovers.count) checks of names")
    try require(statuses.count <= configuration.pushLimit, "\(statuses.count) pushes")
    // This node's own status may exceed the limit by one.
    try require(
      statuses.pending.statuses.count <= PendingPush.limit + 1
        && statuses.pending.newMembers.count <= PendingPush.limit,
      "\(statuses.pending.statuses.count) and \(statuses.pending.newMembers.count) pending updates"
    )
    try require(
      locks.memory.count <= configuration.lockMemoryLimit,
      "\(locks.memory.count) lock promises"
    )
    try messaging.verifyLimits(configuration.messages)
    try verifyStreams(of: configuration)
    try replication.verifyLimits(of: configuration, node)
    try verifyAcks()
  }

  /// Checks that no ack entries leak from the parts that must remove their entries themselves.
  private func verifyAcks() throws(BrokenInvariant) {
    let awaited: [(AckTable.Owner, Int)] = [
      (.challenge, detector.challenges.pending.count), (.relay, inquiries.relays.count),
      (.reach, queries.reachability.checks.count), (.link, replication.openPingCount),
      (.takeover, names.takeovers.count { $0.stage == .probing }),
    ]
    for (owner, count) in awaited {
      try require(node.acks.count(of: owner) == count, "\(count) pings of \(owner) await no ack")
    }
  }

  private func verifyStreams(
    of configuration: GossipConfiguration
  ) throws(BrokenInvariant) {
    guard !node.streams.isEmpty else { return }
    try require(
      node.streams.inboundCount <= configuration.inboundStreamLimit,
      "\(node.streams.inboundCount) inbound streams"
    )
    // One name check and the leave notifications may exceed the limit.
    try require(
      node.streams.outboundCount <= configuration.outboundStreamLimit + Leaving.notifyLimit + 1,
      "\(node.streams.outboundCount) outbound streams"
    )
    let checkCount = node.streams.count { $0.owner == .exitCheck }
    try require(checkCount <= detector.exits.count, "\(checkCount) streams check exits")
    let askedCount = node.streams.count { $0.owner == .muteCheck }
    try require(askedCount <= configuration.verificationLimit, "\(askedCount) streams for answers")
    let attemptCount = node.streams.count { $0.owner == .liveness }
    try require(attemptCount <= Liveness.limit, "\(attemptCount) liveness connections are opened")
    try node.streams.verifyMemory()
  }

  private func verifyObservations(
    of configuration: GossipConfiguration
  ) throws(BrokenInvariant) {
    for (index, observation) in detector.observations.enumerated() {
      try require(
        index == 0 || detector.observations[index - 1].key < observation.key,
        "observations are not in order"
      )
      try require(observation.key != node.key, "the node observes itself")
      try require(
        observation.schedule.window.count <= configuration.arrivalWindow,
        "a window is too long"
      )
      try require(
        (1...Observation.flapPenaltyLimit).contains(observation.flapPenalty),
        "a caution of \(observation.flapPenalty)"
      )
      try require(
        !observation.isSuspected || observation.probe == nil,
        "a suspected member is still being probed"
      )
    }
    let probeCount = detector.observations.count { $0.probe != nil }
    try require(
      probeCount <= configuration.verificationLimit,
      "\(probeCount) members are being probed"
    )
    if let observers = detector.rings.observers {
      try require(observers.count <= configuration.observerCount, "\(observers.count) observers")
      try require(Set(observers).count == observers.count, "an observer is listed twice")
      try require(!observers.contains(node.key), "the node is its own observer")
    }
    try require(
      (1...configuration.healthLimit).contains(detector.health.multiplier),
      "the health multiplier is out of range"
    )
  }

  /// Checks that every live, suspected member has a suspicion for its current incarnation, and that
  /// there are no other suspicions.
  private func verifySuspicions() throws(BrokenInvariant) {
    for index in detector.suspicions.indices {
      let suspicion = detector.suspicions[index]
      try require(
        detector.suspicions.index(of: suspicion.key) == index,
        "a suspicion is not found by its member"
      )
      try require(
        suspicion.dueAt >= detector.suspicions.dueAt,
        "a suspicion is due before the earliest one"
      )
      guard let slot = node.members.slot(of: suspicion.key) else {
        throw BrokenInvariant("an unknown member is suspected")
      }
      let status = node.members.status(slot)
      try require(status.state == .alive, "a member is suspected that is down or has left")
      try require(!status.suspectedBy.isEmpty, "a suspicion has no observer")
      try require(
        status.incarnation == suspicion.incarnation,
        "a refuted suspicion is still open"
      )
      try require(
        (suspicion.secondSuspectedAt != nil) == (status.suspectedBy.count > 1),
        "a second suspecting observer and its time do not match"
      )
      try require(suspicion.dueAt < .never, "a suspicion is never due")
      try require(detector.suspicions.nextPingAt < .never, "a suspected member is never asked")
    }
    let suspected = (0..<node.members.count).count {
      node.members.isLive($0) && node.members.isSuspected($0)
    }
    try require(
      suspected == detector.suspicions.count,
      "\(suspected) suspected members, \(detector.suspicions.count) suspicions"
    )
    try require(!node.members.isSuspected(node.slot), "the node has not refuted a suspicion")
  }

  private func verifyPendingRequests(
    of configuration: GossipConfiguration
  ) throws(BrokenInvariant) {
    try require(
      Set(detector.challenges.pending.map(\.key)).count == detector.challenges.pending.count,
      "a report that a member is down is checked twice"
    )
    for challenge in detector.challenges.pending {
      try require(
        challenge.claim.status.state == .down,
        "a report is checked that does not say down"
      )
    }
    for wait in queries.replication.waits {
      try require(
        !wait.unconfirmed.isEmpty || wait.needsPeer || wait.awaitsJoin,
        "a wait for replication has no members left"
      )
      try require(
        wait.cursor < max(1, wait.unconfirmed.count),
        "a wait for replication has asked past its last member"
      )
    }
  }

  private func verifyDissemination(
    of configuration: GossipConfiguration
  ) throws(BrokenInvariant) {
    try require(
      Set(statuses.pending.statuses).count == statuses.pending.statuses.count,
      "an update is pending twice"
    )
    try require(
      Set(statuses.pending.newMembers).count == statuses.pending.newMembers.count,
      "an update is pending twice"
    )
    guard !node.isSuperseded else { return }
    try require(
      statuses.pending.isEmpty == (statuses.pending.dueAt == .never),
      "pending updates and their deadline do not match"
    )
    try require(
      configuration.push == .tree || statuses.pending.isEmpty,
      "updates are pending although nothing is pushed"
    )
  }
}
