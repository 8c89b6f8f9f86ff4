import GrapevineCore

// The fault-free phase: ends all faults and requires the core nodes to converge.
extension SwarmRun {
  /// The time within which dead members must be declared down, however many died together.
  ///
  /// It covers the silence limit, the grace for a single suspicion, and the wait for a probe slot
  /// when only a few members are probed at a time.
  var patience: Duration {
    let configuration = options.configuration
    let turns = simulation.nodeIndices.count * 4 / configuration.verificationLimit
    let grace = configuration.silenceLimit + configuration.loneAccuserGrace
    let rounds = configuration.interval * (grace + 20 + turns)
    // Response timeouts stay raised for a while after a period of high latency.
    return options.profile == .calm ? rounds : rounds + .seconds(6)
  }

  /// The longest time that a datagram can be in flight: three link queues plus a reordering delay.
  private static let drainTime = Duration.seconds(3 * Int64(Swarm.lineDelayLimit) + 2)

  /// The core nodes that are running and are still members.
  var members: [Int] {
    core.filter { simulation.state(of: $0) == .running && simulation.isMember($0) }
  }

  /// Ends all faults, and requires that the core nodes converge and forget dead members.
  ///
  /// - Returns: The time that they took to converge.
  mutating func bringPeace() throws(Swarm.Failure) -> Duration {
    endFaults()
    let begin = simulation.now
    // If an owner died with its state partly replicated, the survivors can't complete it. They
    // converge only once that member expires.
    var limit = options.healDuration
    if options.core != .everyone { limit += options.configuration.memberExpiry + patience }
    let end = try converge(within: limit)
    try advance(options.configuration.interval * 4)
    // Packets sent before the faults ended may still carry updates about dead members.
    let drainedAt = begin + Self.drainTime
    if simulation.now < drainedAt {
      try advance(.nanoseconds(Int64(drainedAt.since(simulation.now))))
    }
    _ = try converge(within: limit)
    simulation.peaceful = Set(members)
    try requireAccord()
    return .nanoseconds(Int64(end.since(begin)))
  }

  private mutating func endFaults() {
    simulation.healAll()
    for fault in linkFaults { mend(fault) }
    endRejection()
    if let repair, case .mend(let fault) = repair.1 { mend(fault) }
    var calm = NetworkConditions()
    calm.latency = options.conditions.latency
    simulation.conditions = calm
    // If these faults continued, a large cluster's statuses would never all match at one time.
    simulation.endQuirk(at: .needlessRefutation)
    simulation.endQuirk(at: .hastyAccusation)
    chooseCore()
    for node in core {
      if simulation.state(of: node) == .paused { simulation.resume(node) }
      simulation.setDrift(node, partsPerMillion: 0)
      // Don't restart a node whose name is in use: it would have to give up the name immediately.
      if !simulation.state(of: node).isAlive, !simulation.hasRival(node) { restart(node) }
    }
    tellTwinsApart()
    tellSeeds()
  }

  /// Gives each member the current addresses of the first three members as seeds.
  ///
  /// This models resolving seed host names again, after the old seeds moved or gave up their names.
  private func tellSeeds() {
    let first = Array(members.prefix(3))
    for node in members {
      simulation.addSeeds(node, first.filter { $0 != node })
    }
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

  /// Makes one of two processes with the same identity write a key, unless their versions differ.
  ///
  /// With equal versions they can detect each other only by address, which takes longer.
  private mutating func tellTwinsApart() {
    for twin in twins where members.contains(twin) {
      let name = simulation.engine(at: twin).localID.name
      func version(_ node: Int) -> Version { simulation.engine(at: node).version(of: name) ?? 0 }
      let others = simulation.nodeIndices.filter {
        $0 != twin && simulation.engine(at: $0).localID == simulation.engine(at: twin).localID
      }
      for count in 0..<others.count where others.contains(where: { version($0) == version(twin) }) {
        write([.set("twin", to: "\(count)")], twin)
      }
    }
  }

  /// Crashes some core nodes together, and requires that the others detect it.
  mutating func bringDeath() throws(Swarm.Failure) {
    var victims = members
    guard options.lastDeathCount > 0, victims.count > 1 else { return }
    random.shuffle(&victims)
    for node in victims.prefix(min(options.lastDeathCount, victims.count - 1)) {
      witness.coverage.lastDeaths += 1
      crash(node)
    }
    try advance(patience)
    try requireNoGhosts()
    try requireAccord()
  }
}

// MARK: Requirements
extension SwarmRun {
  /// Requires that all core nodes converge within `duration`.
  private mutating func converge(within duration: Duration) throws(Swarm.Failure) -> Instant {
    guard !options.isStarved else { return try settle(within: duration) }
    let deadline = simulation.now + duration
    while true {
      let group = members
      // A process that gives up its name during the wait is no longer a member.
      let count = witness.coverage.supersessions
      if simulation.now < deadline, !twins.isEmpty, simulation.isConverged(among: group),
        Set(group.map { simulation.engine(at: $0).localID }).count < group.count
      {
        // The fingerprints match, but two processes chose the same generation and share an
        // identity.
        tellTwinsApart()
        try advance(options.configuration.interval)
        continue
      }
      do throws(Violation) {
        if !simulation.isConverged(among: group) {
          let witness = witness
          let end = try simulation.run(deadline: deadline) { simulation, _ in
            witness.coverage.supersessions == count && !simulation.isConverged(among: group)
          }
          guard end != nil else { break }
          if witness.coverage.supersessions != count { tellSeeds() }
          continue
        }
        try simulation.verify(among: group)
        return simulation.now
      } catch {
        throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
      }
    }
    throw missed(ConvergenceCheck.self, simulation.dissent.0, simulation.describeDissent())
  }

  /// Requires the weaker convergence that is guaranteed when some nodes have limited capacity.
  ///
  /// All nodes must list each other as live, and nodes that refused nothing must have all writes.
  /// Nodes with the default capacity must have the same state.
  private mutating func settle(within duration: Duration) throws(Swarm.Failure) -> Instant {
    let deadline = simulation.now + duration
    while true {
      let group = members
      tellTwinsApart()
      do throws(Violation) {
        try simulation.requireAllHeldLive(among: group)
        try simulation.requireKnowledge(among: group)
        try simulation.requireSameness(among: group.filter { hasRoom($0) })
        try simulation.verify(among: group)
        return simulation.now
      } catch {
        guard error.check == AccordCheck.name else {
          throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
        }
        guard simulation.now < deadline else {
          throw Swarm.Failure(kind: .noConvergence, violation: error, pending: pending())
        }
      }
      let count = witness.coverage.supersessions
      try advance(options.configuration.interval)
      if witness.coverage.supersessions != count { tellSeeds() }
    }
  }

  /// Returns whether a node has the default `remoteStateLimit`, and so stores all state.
  private func hasRoom(_ node: Int) -> Bool {
    simulation.configuration(of: node).remoteStateLimit == GossipConfiguration().remoteStateLimit
  }

  /// Requires that the core nodes eventually list each other as live, and list no other members.
  private mutating func requireAccord() throws(Swarm.Failure) {
    let group = members
    try demand { () throws(Violation) in try simulation.requireAllHeldLive(among: group) }
    // If all nodes are damped, each suspects only one dead member at a time.
    for _ in simulation.nodeIndices
    where !members.isEmpty && members.allSatisfy({ simulation.engine(at: $0).isDamped }) {
      try advance(options.configuration.interval * FlapDamping.suspicionPause)
    }
    try advance(options.configuration.memberExpiry + patience)
    _ = try converge(within: options.healDuration)
    try requireNoGhosts()
    let rest = members
    try demand { () throws(Violation) in try simulation.requireAccord(among: rest) }
    try requireQuiet()
  }

  /// Requires that converged, idle nodes send no digests, deltas or entries.
  private mutating func requireQuiet() throws(Swarm.Failure) {
    guard !options.isStarved else { return }
    let group = members
    let engines = { [simulation] in group.map { simulation.engine(at: $0) } }
    let fingerprints = engines().map(\.fingerprint)
    guard Set(fingerprints).count == 1 else { return }
    // An earlier heartbeat may still be in flight and start an exchange of several packets.
    let exchange = Duration.nanoseconds(20 * options.conditions.latency.mean)
    try advance(options.configuration.interval * 2 + exchange)
    let before = engines().map(\.metrics)
    try advance(options.configuration.interval * 4)
    // Expired keys and compacted tombstones cause legitimate updates.
    guard engines().map(\.fingerprint) == fingerprints, members == group else { return }
    witness.coverage.quietSpans += 1
    for (node, (former, latter)) in zip(group, zip(before, engines().map(\.metrics))) {
      let digests = latter.digestsOut - former.digestsOut
      let deltas = latter.deltasOut - former.deltasOut
      let entries = latter.entriesOut - former.entriesOut
      guard digests + deltas + entries > 0 else { continue }
      throw missed(
        ExchangeCheck.self,
        node,
        "sent \(digests) digests and \(deltas) deltas with \(entries) entries in four intervals, "
          + "although all nodes hold the same state"
      )
    }
  }

  private func demand(
    _ body: () throws(Violation) -> Void
  ) throws(Swarm.Failure) {
    do throws(Violation) {
      try body()
    } catch {
      throw Swarm.Failure(kind: .noConvergence, violation: error, pending: pending())
    }
  }

  private func requireNoGhosts() throws(Swarm.Failure) {
    do throws(Violation) {
      try simulation.requireNoGhosts(detection: patience, oblivion: patience)
    } catch {
      // The error may also be a violation of another check.
      let isGhost = error.check == GhostCheck.name
      throw Swarm.Failure(
        kind: isGhost ? .noConvergence : .brokenInvariant,
        violation: error,
        pending: isGhost ? pending() : []
      )
    }
  }

  private func missed(_ check: Check.Type, _ node: Int, _ detail: String) -> Swarm.Failure {
    Swarm.Failure(
      kind: .noConvergence,
      violation: simulation.broken(check, node, detail),
      pending: pending()
    )
  }
}
