import GrapevineSimulation
import GrapevineCore

/// Executes a ``Swarm``: starts the nodes, then runs the fault phase and the fault-free phase.
struct SwarmRun {
  let options: Swarm.Options
  let simulation: Simulation
  /// The scenario's source of randomness, separate from the network's.
  var random: Xoshiro256
  let recorder: CoverageRecorder
  var generations: [UInt64] = []
  /// The number of node names assigned so far.
  var nameCount = 0
  /// The nodes that started with another node's name.
  var duplicates: [Int] = []
  var partitions: [(id: PartitionID, healableAt: Instant)] = []
  /// The earliest time for a new partition, after the last one healed.
  var noPartitionUntil = Instant.zero
  var swizzle: Swizzle?
  var linkFaults: [LinkFault] = []
  /// The node that is behind a REJECT rule.
  var firewalledNode: Int?
  /// In a calm run, when and how the active fault ends.
  var repair: (at: Instant, Repair)?
  /// The nodes that must converge after the faults, including any that are currently dead.
  var core: [Int] = []

  /// An active link fault, with the details needed to undo it.
  enum LinkFault {
    case cut(PartitionID)
    case rule(source: Int, target: Int)
    /// The node loses all datagrams, but its streams keep working.
    case blackHole(Int)
  }

  /// A fault that cuts nodes off one by one, then reconnects them in a different order.
  struct Swizzle {
    /// The nodes still to be cut off, with the next one last.
    var waiting: [Int]
    var partitions: [PartitionID] = []
    let stepInterval: Duration
    var dueAt: Instant
  }

  /// The action that ends a fault in a calm run.
  enum Repair {
    case restart(Int)
    case resume(Int)
    case heal(PartitionID)
    case restoreLink(LinkFault)
    case nothing
  }

  private static var stepDuration: Duration { .milliseconds(100) }

  init(seed: UInt64, options: Swarm.Options, trace: Trace?) {
    self.options = options
    simulation = Simulation(seed: seed, conditions: options.conditions, trace: trace)
    simulation.injectedFaultSites = options.injectedFaultSites
    random = Xoshiro256(seed: seed ^ 0x5275_6E00)
    recorder = CoverageRecorder(options.configuration)
  }

  mutating func run() throws(Swarm.Failure) -> Swarm.Report {
    simulation.eventHandler = { [unowned recorder] in recorder.observe($0) }
    for _ in 0..<options.nodeCount { addNode() }
    for node in simulation.nodeIndices { connect(node) }
    let end = simulation.now + options.safetyDuration
    while simulation.now < end {
      performRandomActions()
      let isSurge = simulation.now.nanoseconds / 5_000_000_000 % 4 == 1
      let writeCount = isSurge ? options.work.surgeSize : 0
      for _ in 0..<writeCount {
        try advance(Self.stepDuration / writeCount)
        writeOneKey()
      }
      if writeCount == 0 { try advance(Self.stepDuration) }
    }
    simulation.trace?.logScenario(at: simulation.now, "the faults end")
    let convergenceTime = try runFaultFreePhase()
    simulation.trace?.logScenario(at: simulation.now, "the nodes have converged")
    try runFinalCrashes()
    try runBlockedPath()
    do throws(Violation) {
      if options.hasWriteTrial { try WriteTrial(seed: simulation.seed).run() }
    } catch {
      throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
    }
    return report(convergenceTime)
  }

  private func report(_ convergenceTime: Duration) -> Swarm.Report {
    let nodes = simulation.nodeIndices
    return Swarm.Report(
      fingerprint: simulation.completeFingerprint(),
      duration: .nanoseconds(Int64(simulation.now.nanoseconds)),
      convergenceTime: convergenceTime,
      processCount: recorder.coverage.starts,
      stepCount: simulation.stepCount,
      packetCount: nodes.reduce(0) { $0 + simulation.traffic(of: $1).packetsOut },
      streamCount: nodes.reduce(0) { $0 + simulation.traffic(of: $1).streamsOut },
      writeCount: recorder.coverage.writes,
      counts: CoverageCounter.all.map { $0.count(simulation, recorder.coverage) }
    )
  }

  /// Advances the simulation, and reports any violation as a broken invariant.
  func advance(_ duration: Duration) throws(Swarm.Failure) {
    do throws(Violation) {
      try simulation.run(for: duration)
    } catch {
      throw Swarm.Failure(kind: .brokenInvariant, violation: error, pending: [])
    }
  }
}

// MARK: Nodes
extension SwarmRun {
  /// Starts a process with a new name.
  @discardableResult
  mutating func addNode() -> Int {
    nameCount += 1
    // Start with a high generation, so that a restart can simulate a clock that stepped back.
    return start("node-\(nameCount - 1)", generation: 1_000 + random.below(1_000))
  }

  /// Adds a node with the given name and starts its process.
  mutating func start(_ name: String, generation: UInt64) -> Int {
    generations.append(generation)
    var configuration = options.configuration
    configuration.zone = options.zones[generations.count]
    if generations.count.isMultiple(of: 2) {
      configuration.remoteStateLimit = GossipConfiguration().remoteStateLimit
    }
    let node = simulation.add(name: name, generation: generation, configuration: configuration)
    recorder.recordStart(node)
    setRandomDrift(node)
    return node
  }

  /// Gives a node the first three nodes as seeds, and makes it join a random node.
  mutating func connect(_ node: Int) {
    addSeeds(node)
    let other = random.index(simulation.nodeIndices.count)
    if other != node { simulation.join(node, to: other) }
  }

  func addSeeds(_ node: Int) {
    simulation.addSeeds(node, simulation.nodeIndices.prefix(3).filter { $0 != node })
  }

  mutating func restart(_ node: Int) {
    // Sometimes simulate a clock that stepped back while the process was down.
    if random.chance(1, outOf: 3) {
      recorder.coverage.clockRollbacks += 1
      generations[node] -= min(generations[node], random.below(500))
    } else {
      generations[node] += 1_000 + random.below(1_000)
    }
    let changesAddress = random.chance(1, outOf: 3)
    recorder.coverage.addressChanges += changesAddress ? 1 : 0
    simulation.restart(
      node,
      generation: generations[node],
      at: changesAddress ? simulation.freshEndpoint() : nil
    )
    recorder.coverage.restarts += 1
    recorder.recordStart(node)
    setRandomDrift(node)
    connect(node)
  }

  private mutating func setRandomDrift(_ node: Int) {
    guard options.drift > 0 else { return }
    let amount = Int64(random.below(options.drift + 1))
    simulation.setDrift(node, partsPerMillion: random.chance(1, outOf: 2) ? amount : -amount)
  }

  mutating func pick(where isEligible: (Simulation, Int) -> Bool) -> Int? {
    let candidates = simulation.nodeIndices.filter { isEligible(simulation, $0) }
    return candidates.isEmpty ? nil : candidates[random.index(candidates.count)]
  }

  /// Picks a random node that is running and has not left.
  mutating func pickActive() -> Int? {
    pick { $0.state(of: $1) == .running && !$0.hasLeft($1) }
  }

  /// Picks a random node other than `node`, or returns nil if there is none.
  mutating func pickOther(than node: Int) -> Int? {
    let count = simulation.nodeIndices.count
    return count < 2 ? nil : (node + 1 + random.index(count - 1)) % count
  }
}
