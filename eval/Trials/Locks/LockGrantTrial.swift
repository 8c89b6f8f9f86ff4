package import GrapevineSimulation
import GrapevineCore

/// A seeded simulation of nodes that claim and release locks under crashes, pauses and partitions.
///
/// Each node computes a lock's owner by rendezvous hashing over the members that it considers live:
/// the lowest hash wins. A node claims the locks that it owns and releases the rest.
package struct LockGrantTrial {
  /// The parameters of a trial.
  package struct Options: Sendable {
    package var seed: UInt64
    /// Whether partitions occur.
    ///
    /// If they do, the nodes set `minorityWait`, and a lock with two
    /// holders is counted but doesn't fail the trial.
    package var hasSplits: Bool
    /// Whether all nodes claim locks at random, regardless of ownership.
    package var isContended: Bool
    package var duration: Duration

    package init(
      seed: UInt64,
      hasSplits: Bool = false,
      isContended: Bool = false,
      duration: Duration = .seconds(60)
    ) {
      self.seed = seed
      self.hasSplits = hasSplits
      self.isContended = isContended
      self.duration = duration
    }
  }

  /// The results of a trial.
  package struct Report: Sendable, Hashable {
    package var grants = 0
    package var contested = 0
    package var crashes = 0
    package var splits = 0
    /// How many times a lock was granted while another running node held it.
    package var sharedGrants = 0
    /// The time from the end of the faults until each lock had exactly one holder.
    package var settledAfter = Duration.zero
    package var stepCount = 0
  }

  private let options: Options
  private let simulation: Simulation
  private var random: Xoshiro256
  private let locks: [LockID]
  private var report = Report()
  /// For each node, whether its process has seen a majority of the nodes.
  private var hasSeenMajority: [Bool] = []
  private var split: PartitionID?

  /// The interval at which nodes recompute which locks they own.
  private static let pollInterval = Duration.milliseconds(100)
  /// The maximum number of nodes in a trial.
  package static let nodeLimit = 8
  /// The time allowed from the end of all faults until each lock has one holder.
  ///
  /// It covers crash detection, a new member's initial wait and a few rounds of claims.
  package static let settlingLimit = Duration.seconds(12)

  package init(_ options: Options) {
    self.options = options
    random = Xoshiro256(seed: options.seed ^ 0x4C6F_636B_7300_0000)
    let conditions = NetworkConditions(latencyLimit: 20_000, lossOdds: (2, 3), &random)
    // The full set of checks is slow and finds few lock bugs, so most trials skip it.
    let checking: Simulation.CheckLevel = random.chance(1, outOf: 4) ? .everything : .limits
    simulation = Simulation(seed: options.seed, conditions: conditions, checking: checking)
    simulation.checksFalsePositives = false
    simulation.checksLocks = !options.hasSplits
    locks = (0..<1 + random.index(12)).map { LockID(prefix: "trial", key: "key-\($0)") }
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation, including a lock that doesn't settle on exactly one holder.
  package mutating func run() throws(Violation) -> Report {
    let count = 2 + random.index(Self.nodeLimit - 1)
    hasSeenMajority = [Bool](repeating: false, count: count)
    var configuration = GossipConfiguration()
    if options.hasSplits { configuration.minorityWait = .seconds(3) }
    for node in 0..<count {
      simulation.add(name: "node-\(node)", generation: 1_000, configuration: configuration)
      if node > 0 { simulation.join(node, to: random.index(node)) }
    }
    let end = simulation.now + options.duration
    while simulation.now < end {
      injectRandomFaults()
      updateClaims()
      try simulation.run(for: Self.pollInterval)
    }
    if !options.isContended { try settle() }
    report.stepCount = Int(simulation.stepCount)
    report.sharedGrants = simulation.sharedGrantCount
    report.grants = simulation.sum(\.locksGranted)
    report.contested = simulation.sum(\.locksContested)
    return report
  }

  // MARK: Faults

  private mutating func injectRandomFaults() {
    if random.chance(1, outOf: 60) { crashOne() }
    for node in simulation.nodeIndices
    where !simulation.state(of: node).isAlive && random.chance(1, outOf: 30) {
      restart(node)
    }
    if random.chance(1, outOf: 50) { releaseSome() }
    if random.chance(1, outOf: 60) { pauseOne() }
    guard options.hasSplits else { return }
    if let open = split {
      guard random.chance(1, outOf: 60) else { return }
      simulation.heal(open)
      split = nil
    } else if random.chance(1, outOf: 80) {
      var nodes = Array(simulation.nodeIndices)
      random.shuffle(&nodes)
      let size = 1 + random.index(nodes.count - 1)
      split = simulation.partition(Array(nodes[..<size]), from: Array(nodes[size...]))
      report.splits += 1
    }
  }

  private mutating func crashOne() {
    let running = simulation.nodeIndices.filter { simulation.state(of: $0) == .running }
    guard running.count > 1 else { return }
    report.crashes += 1
    simulation.crash(
      running[random.index(running.count)],
      random.chance(1, outOf: 2) ? .process : .host
    )
  }

  /// Pauses a node for up to four seconds.
  ///
  /// That may be long enough for other nodes to skip it when they claim a lock, or to declare it
  /// down.
  private mutating func pauseOne() {
    let node = random.index(simulation.nodeIndices.count)
    guard simulation.nodeIndices.allSatisfy({ simulation.state(of: $0) == .running }) else {
      return
    }
    simulation.pause(node)
    simulation.schedule(at: simulation.now + .milliseconds(random.below(4_000))) {
      if $0.state(of: node) == .paused { $0.resume(node) }
    }
  }

  private mutating func restart(_ node: Int) {
    let seeds = simulation.nodeIndices.filter { simulation.state(of: $0) == .running }
    let generation = 1_000 + simulation.now.nanoseconds / 1_000_000
    simulation.restart(node, generation: generation)
    hasSeenMajority[node] = false
    guard !seeds.isEmpty else { return }
    simulation.join(node, to: seeds[random.index(seeds.count)])
    simulation.addSeeds(node, seeds)
  }

  /// Releases random locks, as an application may at any time.
  private mutating func releaseSome() {
    for id in locks where random.chance(1, outOf: 4) {
      for node in simulation.holders(of: id) where simulation.state(of: node) == .running {
        simulation.mutate(node) { engine, now in engine.releaseLock(id, now: now) }
      }
    }
  }

  // MARK: Workload

  private mutating func updateClaims() {
    for node in simulation.nodeIndices where simulation.state(of: node) == .running {
      let names = simulation.read(node) { engine, now in
        engine.memberSummaries(now: now).filter(\.isLive).map(\.name)
      }
      // Claim no locks until the node has seen a majority. A cluster that hasn't formed yet is
      // effectively partitioned.
      if 2 * names.count > simulation.nodeIndices.count { hasSeenMajority[node] = true }
      guard hasSeenMajority[node] else { continue }
      guard !options.isContended else {
        contend(node)
        continue
      }
      let own = simulation.read(node) { engine, _ in engine.localID.name }
      for id in locks {
        let owner = names.min { Self.hash(id, $0) < Self.hash(id, $1) }
        let isClaiming = simulation.read(node) { engine, _ in engine.isClaiming(id) }
        if owner == own, !isClaiming {
          simulation.mutate(node) { engine, now in engine.claimLock(id, now: now) }
        } else if owner != own, isClaiming {
          simulation.mutate(node) { engine, now in engine.releaseLock(id, now: now) }
        }
      }
    }
  }

  private mutating func contend(_ node: Int) {
    for id in locks {
      let isClaiming = simulation.read(node) { engine, _ in engine.isClaiming(id) }
      if isClaiming, random.chance(1, outOf: 20) {
        simulation.mutate(node) { engine, now in engine.releaseLock(id, now: now) }
      } else if !isClaiming, random.chance(1, outOf: 10) {
        simulation.mutate(node) { engine, now in engine.claimLock(id, now: now) }
      }
    }
  }

  private static func hash(_ id: LockID, _ name: String) -> UInt64 {
    LockID(prefix: name, key: "\(id.rawValue)").rawValue
  }

  // MARK: Settling

  /// Ends all faults, waits until each lock has one holder, and checks that no lock gets a second.
  private mutating func settle() throws(Violation) {
    simulation.healAll()
    for node in simulation.nodeIndices where simulation.state(of: node) == .paused {
      simulation.resume(node)
    }
    for node in simulation.nodeIndices where !simulation.state(of: node).isAlive {
      restart(node)
    }
    let begin = simulation.now
    let end = begin + Self.settlingLimit
    while true {
      updateClaims()
      let unsettled = locks.first { simulation.holders(of: $0).count != 1 }
      if unsettled == nil, allNodesSeeEachOther { break }
      guard simulation.now < end else {
        let id = unsettled ?? locks[0]
        let holders = simulation.holders(of: id)
        throw simulation.makeViolation(
          LockCheck.self,
          holders.first ?? 0,
          "lock \(id.rawValue) has \(holders.count) holders long after the faults ended"
        )
      }
      try simulation.run(for: Self.pollInterval)
    }
    report.settledAfter = Duration(simulation.now.since(begin))
    // From here on, two holders are a violation even in trials with partitions.
    simulation.checksLocks = true
    for _ in 0..<30 {
      updateClaims()
      try simulation.run(for: Self.pollInterval)
      for id in locks where simulation.holders(of: id).count > 1 {
        throw simulation.makeViolation(
          LockCheck.self,
          simulation.holders(of: id)[1],
          "lock \(id.rawValue) has two holders long after the faults ended"
        )
      }
    }
  }

  private var allNodesSeeEachOther: Bool {
    simulation.nodeIndices.allSatisfy { node in
      simulation.read(node) { engine, _ in engine.liveMemberCount }
        == simulation.nodeIndices.count
    }
  }
}
