package import GrapevineCore

// Controls simulated processes: start, crash, pause, resume and API calls.
extension Simulation {
  /// Adds a node and starts its process, at a new address unless one is given.
  @discardableResult
  package func add(
    name: String,
    generation: UInt64 = 1,
    configuration: GossipConfiguration = GossipConfiguration(),
    at endpoint: Endpoint? = nil
  ) -> Int {
    let node = nodes.count
    let endpoint = endpoint ?? freshEndpoint()
    precondition(!isInUse(endpoint), "a process runs at \(endpoint)")
    let clock = makeRandomClock()
    nodes.append(
      SimulatedNode(
        engine: makeEngine(
          MemberID(name: name, generation: generation),
          at: endpoint,
          configuration,
          clock
        ),
        endpoint: endpoint,
        configuration: configuration,
        clock: clock
      )
    )
    nodesByName[NameKey(name: name), default: []].append(node)
    start(node)
    return node
  }

  /// Restarts a dead node's process, at the same address unless one is given.
  package func restart(_ node: Int, generation: UInt64, at endpoint: Endpoint? = nil) {
    precondition(!nodes[node].state.isAlive, "node \(node) runs")
    let endpoint = endpoint ?? nodes[node].endpoint
    precondition(!isInUse(endpoint), "a process runs at \(endpoint)")
    if nodes[node].state == .hostDead { resetStreams(of: node) }
    previousMetrics.append(nodes[node].engine.node.outbox.metrics)
    if !injectedFaultSites.isEmpty {
      previousInjectedFaults.append(nodes[node].engine.injectedFaults)
    }
    let clock = makeRandomClock()
    nodes[node].clock = clock
    nodes[node].endpoint = endpoint
    nodes[node].engine = makeEngine(
      MemberID(name: nodes[node].engine.localID.name, generation: generation),
      at: endpoint,
      nodes[node].configuration,
      clock
    )
    nodes[node].state = .running
    nodes[node].hasLeft = false
    start(node)
  }

  /// Kills a process without letting it send anything.
  package func crash(_ node: Int, _ kind: CrashKind = .host) {
    precondition(nodes[node].state.isAlive, "node \(node) is dead already")
    nodes[node].state = kind == .process ? .dead : .hostDead
    nodes[node].wakeTime = .max
    trace?.process(at: now, node, kind == .host ? "crashes with its host" : "crashes")
    recordEnd(node)
    updateFaultLog()
    for packet in nodes[node].inbox { packets.remove(packet) }
    nodes[node].inbox.removeAll()
    nodes[node].inboxSize = 0
    dropStreams(of: node, kind)
  }

  /// Pauses a process, so that it handles no input or timers until ``resume(_:)``.
  package func pause(_ node: Int) {
    precondition(nodes[node].state == .running, "node \(node) does not run")
    nodes[node].state = .paused
    trace?.process(at: now, node, "is paused")
    nodes[node].wakeTime = .max
    faults.recordPause(node, at: time)
    updateFaultLog()
  }

  /// Resumes a paused process, choosing at random whether timers or buffered input come first.
  package func resume(_ node: Int) {
    precondition(nodes[node].state == .paused, "node \(node) is not paused")
    nodes[node].state = .running
    trace?.process(at: now, node, "resumes")
    let interval = nodes[node].configuration.interval
    faults.recordResume(node, at: time, limit: FalsePositiveCheck.pauseLimit(interval: interval))
    updateFaultLog()
    let timersComeFirst = random.chance(1, outOf: 2)
    if timersComeFirst { scheduleWake(node) }
    for packet in nodes[node].inbox { heap.push(.delivery(packet: packet), at: time) }
    nodes[node].inbox.removeAll()
    nodes[node].inboxSize = 0
    resumeStreams(of: node)
    scheduleWake(node)
  }

  /// Sets a node's clock drift in parts per million: positive runs fast, negative runs slow.
  package func setDrift(_ node: Int, partsPerMillion: Int64) {
    nodes[node].clock.setDrift(partsPerMillion, at: time)
    trace?.logFault(at: now, node, "clock drifts by \(partsPerMillion) parts per million")
    updateFaultLog()
    nodes[node].wakeTime = .max
    if nodes[node].state == .running { scheduleWake(node) }
  }

  /// Limits a node's bandwidth in each direction; nil restores the network-wide limit.
  package func setBandwidth(_ node: Int, bytesPerSecond: UInt64?) {
    nodes[node].bandwidth = bytesPerSecond
    updateFaultLog()
  }

  /// Calls `body` with a running node's engine, then handles the engine's outputs.
  ///
  /// `body` has exclusive access to the engine, so it must not query the simulation about that
  /// node.
  @discardableResult
  package func mutate<Result, Failure>(
    _ node: Int,
    _ body: (inout Engine, Instant) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    precondition(nodes[node].state == .running, "node \(node) is not running")
    let result = try body(&nodes[node].engine, clockReading(of: node))
    drive(node, after: .call)
    return result
  }

  /// Applies changes to a node's own state.
  @discardableResult
  package func update(_ node: Int, _ changes: [Change]) throws(StateError) -> Version {
    precondition(nodes[node].state == .running, "node \(node) is not running")
    trace?.process(at: now, node, "changes \(changes.count) keys")
    let reading = clockReading(of: node)
    let previous = nodes[node].read { $0.ownVersion }
    do throws(StateError) {
      let version = try nodes[node].engine.update(changes, now: reading)
      recorder?.recordUpdate(node, changes, reading: reading)
      drive(node, after: .update)
      return version
    } catch {
      verifyRejectedUpdate(node, after: previous)
      throw error
    }
  }

  /// Checks that a rejected update left the node's own version unchanged.
  func verifyRejectedUpdate(_ node: Int, after previous: Version) {
    let version = nodes[node].read { $0.ownVersion }
    guard version != previous else { return }
    fail(RejectionCheck.self, node, "went from version \(previous) to \(version)")
  }

  @discardableResult
  package func set(_ node: Int, _ key: String, _ value: String) throws(StateError) -> Version {
    try update(node, [.set(key, to: value)])
  }

  @discardableResult
  package func delete(_ node: Int, _ key: String) throws(StateError) -> Version {
    try update(node, [.delete(key: key)])
  }

  /// Makes a node join the cluster through another node's address.
  @discardableResult
  package func join(_ node: Int, to other: Int) -> JoinTicket {
    let endpoint = nodes[other].endpoint
    return mutate(node) { engine, now in engine.join(endpoint, now: now) }
  }

  /// Gives a node the addresses of `others` as seed addresses, which it contacts periodically.
  package func addSeeds(_ node: Int, _ others: [Int]) {
    let endpoints = others.map { nodes[$0].endpoint }
    mutate(node) { engine, now in engine.addSeeds(endpoints, now: now) }
  }

  /// Makes a node leave the cluster; its process keeps running until it is stopped.
  package func leave(_ node: Int) {
    nodes[node].hasLeft = true
    trace?.process(at: now, node, "is told to leave")
    recordEnd(node)
    mutate(node) { engine, now in engine.leave(now: now) }
  }

  /// Breaks the reference cycles of actions that never ran; the run must be over.
  package func releaseScheduledActions() { scheduledActions = [] }

  /// Schedules `body` to run at `time`.
  ///
  /// If `node` is given, the step counts as a call to that node's engine.
  package func schedule(
    at time: Instant,
    for node: Int? = nil,
    _ body: @escaping (Simulation) -> Void
  ) {
    precondition(time >= now, "\(time) is over")
    heap.push(.action(scheduledActions.count), at: time.nanoseconds)
    scheduledActions.append {
      body($0)
      return node
    }
  }

  /// Returns an address that no node has used yet.
  package func freshEndpoint() -> Endpoint {
    addressCount += 1
    return Endpoint(ipv4: 10 << 24 + addressCount, port: 7_000)
  }

  private func isInUse(_ endpoint: Endpoint) -> Bool {
    guard let node = nodesByEndpoint[endpoint] else { return false }
    return nodes[node].endpoint == endpoint && nodes[node].state.isAlive
  }

  private func makeRandomClock() -> NodeClock {
    NodeClock(startedAt: time, reading: 1_000_000_000 + random.below(1_000_000_000_000))
  }

  private func makeEngine(
    _ id: MemberID,
    at endpoint: Endpoint,
    _ configuration: GossipConfiguration,
    _ clock: NodeClock
  ) -> Engine {
    var engine = Engine(
      id: id,
      endpoint: endpoint,
      configuration: configuration,
      seed: random.next(),
      now: clock.reading(at: time)
    )
    if !injectedFaultSites.isEmpty {
      engine.injectedFaults = InjectedFaults(sites: injectedFaultSites, seed: random.next())
    }
    return engine
  }

  private func start(_ node: Int) {
    nodesByEndpoint[nodes[node].endpoint] = node
    trace?.process(
      at: now,
      node,
      "starts as \(nodes[node].engine.localID) at \(nodes[node].endpoint)"
    )
    nodes[node].trafficAtStart = nodes[node].traffic
    nodes[node].wakeTime = .max
    recordStart(node)
    checks.didStart(node, in: self)
    drive(node, after: .start)
  }
}
