import GrapevineSimulation
import GrapevineCore

// The fault-free phase: ends all faults and requires the core nodes to converge.
extension SwarmRun {
  /// The time within which dead members must be declared down, however many died together.
  ///
  /// It covers the silence limit, the grace for a single suspicion, and the wait for a probe slot
  /// when only a few members are probed at a time.
  var detectionTimeout: Duration {
    let configuration = options.configuration
    let probeRounds = simulation.nodeIndices.count * 4 / configuration.verificationLimit
    let grace = configuration.silenceLimit + configuration.singleSuspicionGrace
    let rounds = configuration.interval * (grace + 20 + probeRounds)
    // Response timeouts stay raised for a while after a period of high latency.
    return options.profile == .calm ? rounds : rounds + .seconds(6)
  }

  /// The longest time that a datagram can be in flight: three link queues plus a reordering delay.
  private static let drainTime = Duration.seconds(3 * Int64(Swarm.queueDelayLimit) + 2)

  /// The core nodes that are running and are still members.
  var members: [Int] {
    core.filter { simulation.state(of: $0) == .running && simulation.isMember($0) }
  }

  /// Ends all faults, and requires that the core nodes converge and forget dead members.
  ///
  /// - Returns: The time that the core nodes took to converge.
  mutating func runFaultFreePhase() throws(Swarm.Failure) -> Duration {
    endFaults()
    let begin = simulation.now
    // Allow extra time for dead members to expire. If a member died with its state partly
    // replicated, the survivors can't complete their replicas. They converge only once that member
    // expires.
    var limit = options.convergenceDuration
    if options.core != .everyone { limit += options.configuration.memberExpiry + detectionTimeout }
    let end = try converge(within: limit)
    try advance(options.configuration.interval * 4)
    // Wait for packets that were sent before the faults ended. They may still carry updates about
    // dead members.
    let drainedAt = begin + Self.drainTime
    if simulation.now < drainedAt {
      try advance(Duration(drainedAt.since(simulation.now)))
    }
    _ = try converge(within: limit)
    simulation.faultFreeNodes = Set(members)
    try requireExactMembership()
    return Duration(end.since(begin))
  }

  private mutating func endFaults() {
    simulation.healAll()
    for fault in linkFaults { restoreLink(fault) }
    removeRejectRule()
    if let repair, case .restoreLink(let fault) = repair.1 { restoreLink(fault) }
    var healthy = NetworkConditions()
    healthy.latency = options.conditions.latency
    simulation.conditions = healthy
    // If these faults continued, a large cluster's statuses would never all match at one time.
    simulation.disableInjectedFault(at: .needlessRefutation)
    simulation.disableInjectedFault(at: .spuriousSuspicion)
    chooseCore()
    for node in core {
      if simulation.state(of: node) == .paused { simulation.resume(node) }
      simulation.setDrift(node, partsPerMillion: 0)
      // Don't restart a node whose name is in use: it would have to give up the name immediately.
      if !simulation.state(of: node).isAlive, !simulation.hasNameConflict(node) { restart(node) }
    }
    distinguishDuplicates()
    refreshSeeds()
  }

  /// Gives each member the current addresses of the first three members as seed addresses.
  ///
  /// This models resolving seed host names again, after the old seed nodes moved or gave up their
  /// names.
  private func refreshSeeds() {
    let first = Array(members.prefix(3))
    for node in members {
      simulation.addSeeds(node, first.filter { $0 != node })
    }
  }

  /// Lets a node leave if it has only announced that, and a successor waits for its name.
  private func finishAwaitedLeave() -> Bool {
    let awaited = members.first { node in
      let engine = simulation.engine(at: node)
      return simulation.read(node) { $0.localSummary(now: $1).isLeaving }
        && members.contains { $0 != node && simulation.engine(at: $0).predecessor == engine.ownKey }
    }
    guard let awaited else { return false }
    simulation.leave(awaited)
    refreshSeeds()
    return true
  }

  private mutating func chooseCore() {
    core = Array(simulation.nodeIndices)
    guard options.core != .everyone else { return }
    core.removeAll { !simulation.state(of: $0).isAlive }
    guard options.core == .part, core.count > 1 else { return }
    random.shuffle(&core)
    core = core.prefix(1 + random.index(core.count)).sorted()
    let others = simulation.nodeIndices.filter { !core.contains($0) }
    for node in others where simulation.state(of: node).isAlive && random.chance(1, outOf: 2) {
      crash(node)
    }
    simulation.partition(core, from: others)
  }

  /// Makes a duplicate process write a key if another process has the same identity and version.
  ///
  /// With equal versions, the two processes can detect each other only by address, which takes
  /// longer.
  private mutating func distinguishDuplicates() {
    for duplicate in duplicates where members.contains(duplicate) {
      let name = simulation.engine(at: duplicate).localID.name
      func version(_ node: Int) -> Version { simulation.engine(at: node).version(of: name) ?? 0 }
      let others = simulation.nodeIndices.filter {
        $0 != duplicate
          && simulation.engine(at: $0).localID == simulation.engine(at: duplicate).localID
      }
      for count in 0..<others.count
      where others.contains(where: { version($0) == version(duplicate) }) {
        write([.set("twin", to: "\(count)")], duplicate)
      }
    }
  }

  /// Crashes some core nodes together, and requires that the others detect the crashes.
  mutating func runFinalCrashes() throws(Swarm.Failure) {
    var victims = members
    guard options.finalCrashCount > 0, victims.count > 1 else { return }
    random.shuffle(&victims)
    for node in victims.prefix(min(options.finalCrashCount, victims.count - 1)) {
      recorder.coverage.finalCrashes += 1
      crash(node)
    }
    try advance(detectionTimeout)
    try requireNoStaleMembers()
    try requireExactMembership()
  }
}

// MARK: Requirements
extension SwarmRun {
  /// Requires that all core nodes converge within `duration`.
  mutating func converge(within duration: Duration) throws(Swarm.Failure) -> Instant {
    guard !options.limitsRemoteState else { return try convergePartially(within: duration) }
    let deadline = simulation.now + duration
    while true {
      let group = members
      // A process that gives up its name during the wait is no longer a member.
      let count = recorder.coverage.supersessions
      if simulation.now < deadline, !duplicates.isEmpty, simulation.isConverged(among: group),
        Set(group.map { simulation.engine(at: $0).localID }).count < group.count
      {
        // The fingerprints match, but two processes chose the same generation and share an
        // identity.
        distinguishDuplicates()
        try advance(options.configuration.interval)
        continue
      }
      do throws(Violation) {
        if !simulation.isConverged(among: group) {
          let recorder = self.recorder
          let end = try simulation.run(deadline: deadline) { simulation, _ in
            recorder.coverage.supersessions == count && !simulation.isConverged(among: group)
          }
          guard end != nil else { break }
          if recorder.coverage.supersessions != count { refreshSeeds() }
          continue
        }
        try simulation.verify(among: group)
        return simulation.now
      } catch {
        throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
      }
    }
    if finishAwaitedLeave() { return try converge(within: duration) }
    throw convergenceFailure(
      ConvergenceCheck.self,
      simulation.divergentPair.0,
      simulation.describeDivergence()
    )
  }

  /// Requires the weaker convergence that is guaranteed when some nodes have limited capacity.
  ///
  /// All nodes must list each other as live, and nodes that refused nothing must have all writes.
  /// Nodes with the default capacity must have the same state.
  private mutating func convergePartially(within duration: Duration) throws(Swarm.Failure)
    -> Instant
  {
    let deadline = simulation.now + duration
    while true {
      let group = members
      distinguishDuplicates()
      do throws(Violation) {
        try simulation.requireAllLive(among: group)
        try simulation.requireFullReplication(among: group)
        try simulation.requireSameState(among: group.filter { hasFullCapacity($0) })
        try simulation.verify(among: group)
        return simulation.now
      } catch {
        guard error.check == MembershipCheck.name else {
          throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
        }
        guard simulation.now < deadline else {
          if finishAwaitedLeave() { return try convergePartially(within: duration) }
          throw Swarm.Failure(kind: .noConvergence, violation: error, pending: diagnostics())
        }
      }
      let count = recorder.coverage.supersessions
      try advance(options.configuration.interval)
      if recorder.coverage.supersessions != count { refreshSeeds() }
    }
  }

  /// Returns whether a node has the default `remoteStateLimit`, and so stores all state.
  private func hasFullCapacity(_ node: Int) -> Bool {
    simulation.configuration(of: node).remoteStateLimit == GossipConfiguration().remoteStateLimit
  }

  /// Requires that the core nodes eventually list each other as live, and list no other members.
  private mutating func requireExactMembership() throws(Swarm.Failure) {
    let group = members
    try requireLiveness { () throws(Violation) in try simulation.requireAllLive(among: group) }
    try advance(options.configuration.memberExpiry + detectionTimeout)
    _ = try converge(within: options.convergenceDuration)
    try requireNoStaleMembers()
    let remaining = members
    try requireLiveness { () throws(Violation) in
      try simulation.requireExactMembership(among: remaining)
    }
    try requireQuiescence()
  }

  /// Requires that converged, idle nodes send no digests, deltas or entries.
  private mutating func requireQuiescence() throws(Swarm.Failure) {
    guard !options.limitsRemoteState else { return }
    let group = members
    let engines = { [simulation] in group.map { simulation.engine(at: $0) } }
    let fingerprints = engines().map(\.fingerprint)
    guard Set(fingerprints).count == 1 else { return }
    // An earlier heartbeat may still be in flight and start an exchange of several packets.
    let exchange = Duration.nanoseconds(20 * options.conditions.latency.mean)
    try advance(options.configuration.interval * 2 + exchange)
    let before = engines().map(\.metrics)
    try advance(options.configuration.interval * 4)
    // Skip the check if any state has changed. Expired keys and compacted tombstones cause
    // legitimate updates.
    guard engines().map(\.fingerprint) == fingerprints, members == group else { return }
    recorder.coverage.idlePeriods += 1
    for (node, (old, new)) in zip(group, zip(before, engines().map(\.metrics))) {
      let digests = new.digestsOut - old.digestsOut
      let deltas = new.deltasOut - old.deltasOut
      let entries = new.entriesOut - old.entriesOut
      guard digests + deltas + entries > 0 else { continue }
      throw convergenceFailure(
        ExchangeCheck.self,
        node,
        "sent \(digests) digests and \(deltas) deltas with \(entries) entries in four intervals, "
          + "although all nodes hold the same state"
      )
    }
  }

  private func requireLiveness(
    _ body: () throws(Violation) -> Void
  ) throws(Swarm.Failure) {
    do throws(Violation) {
      try body()
    } catch {
      throw Swarm.Failure(kind: .noConvergence, violation: error, pending: diagnostics())
    }
  }

  private func requireNoStaleMembers() throws(Swarm.Failure) {
    do throws(Violation) {
      try simulation.requireNoStaleMembers(detection: detectionTimeout, removal: detectionTimeout)
    } catch {
      // The error may also be a violation of another check.
      let isStaleMember = error.check == StaleMemberCheck.name
      throw Swarm.Failure(
        kind: isStaleMember ? .noConvergence : .brokenInvariant,
        violation: error,
        pending: isStaleMember ? diagnostics() : []
      )
    }
  }

  private func convergenceFailure(_ check: any Guarantee.Type, _ node: Int, _ detail: String)
    -> Swarm.Failure
  {
    Swarm.Failure(
      kind: .noConvergence,
      violation: simulation.makeViolation(check, node, detail),
      pending: diagnostics()
    )
  }
}
