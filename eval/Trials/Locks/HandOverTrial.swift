package import GrapevineSimulation
import GrapevineCore
import GrapevineHandOver
import GrapevineSharding

/// A seeded simulation of workers that serve a lock ring's keys through several fault episodes.
///
/// The seed determines the cluster, the network, the work and the episodes. After each episode the
/// ring gets time to settle. ``RingChecks`` verifies the guarantees throughout.
package final class HandOverTrial {
  package struct Report: Sendable, Hashable {
    package var episodes = 0
    /// How often work began on a key.
    package var starts = 0
    package var losses = 0
    package var overruns = 0
    package var splits = 0
    /// How often the operator had to give up missing voters.
    package var recoveries: Int = 0
    /// The longest time that a key had no holder while all nodes agreed on the members.
    package var longestGap = Duration.zero
    package var fingerprint: UInt64 = 0
  }

  /// The maximum number of workers at the start.
  package static let workerLimit = 6
  static let scope = LockScope(prefix: "trial")

  let simulation: Simulation
  let ringKeys: [RingKey]
  let rules: RingRules
  /// The drain period, or nil if work keeps its key until it has ended.
  let drain: Duration?
  let sharesEvenly: Bool
  var random: Xoshiro256
  var report = Report()
  /// The processes that serve keys, or are about to.
  private(set) var workers: [SimulatedWorker] = []
  /// The nodes that are not in the ring.
  private(set) var outsiders: [Int] = []
  private(set) lazy var checks = RingChecks(self)
  /// Whether cancelled work may get stuck in the current episode.
  var hasStuckWork = false

  private let episodeCount: Int
  private let suspicionGraces: [Int]
  private let hasSlowWork: Bool
  /// Chooses the members that write in a busy cluster; nil in a quiet one.
  private var writerRandom: Xoshiro256?
  private var joiningWorkers: [SimulatedWorker] = []

  /// The interval between periodic checks.
  static let tick = Duration.milliseconds(100)

  package init(
    seed: UInt64,
    usesMajority: Bool = false,
    episodeCount: Int? = nil,
    trace: Trace? = nil
  ) throws {
    var random = Xoshiro256(seed: seed ^ 0x4861_6E64_4F76_6572)
    let conditions = NetworkConditions(latencyLimit: 10_000, lossOdds: (1, 2), &random)
    // The full set of checks is slow and finds few lock bugs, so most trials skip it.
    let checking: Simulation.CheckLevel = random.chance(1, outOf: 16) ? .everything : .limits
    simulation = Simulation(seed: seed, conditions: conditions, checking: checking, trace: trace)
    (simulation.checksFalsePositives, simulation.checksLocks) = (false, false)
    simulation.eventLogLimit = 0

    // With hundreds of keys, members announce changes instead of whole lists.
    let shardCount = random.chance(1, outOf: 20) ? 300 : 1 + random.index(30)
    let keyCount = random.chance(1, outOf: 4) ? 1 : usesMajority ? min(shardCount, 8) : shardCount
    let names = (0..<keyCount).map { "key-\($0)" }
    let hasPlacement = random.chance(5, outOf: 6)
    ringKeys = names.map { RingKey($0, prefix: "trial") }
    sharesEvenly = hasPlacement && random.chance(3, outOf: 4)
    drain = hasPlacement ? .milliseconds(200 + random.below(4_000)) : nil
    let sharder = try HashRing<WeightedMember>(tokensPerNode: 16)
    var rules = try RingRules(
      prefix: "trial",
      fallback: sharder,
      placement: hasPlacement ? sharder : nil,
      evenKeys: sharesEvenly ? names : [],
      majorityOf: usesMajority ? [2, 3, 3, 3, 4, 5][random.index(6)] : nil
    )
    rules.loadsKeys = sharesEvenly && keyCount > 1 && seed.isMultiple(of: 2)
    self.rules = rules
    suspicionGraces = [[2], [2], [2], [10], [6, 10], [2, 10, 10, 10]][random.index(6)]
    hasSlowWork = random.chance(1, outOf: 2)
    var loadRandom = Xoshiro256(seed: seed ^ 0x4C6F_6164_00)
    writerRandom = loadRandom.chance(1, outOf: 4) ? loadRandom : nil
    self.episodeCount = episodeCount ?? (usesMajority ? 2 : 4)
    self.random = random
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation.
  package func run() throws(Violation) -> Report {
    simulation.eventHandler = { [unowned self] observed in
      checks.handle(observed.event, at: observed.node)
      worker(at: observed.node)?.handle(observed.event)
    }
    // Break the reference cycle between scheduled actions and workers.
    defer { simulation.releaseScheduledActions() }
    for _ in 0..<random.index(3) { outsiders.append(addNode()) }
    for _ in 0..<(rules.majorityOf ?? 2 + random.index(Self.workerLimit - 1)) { addWorker() }
    try settle()
    for _ in 0..<episodeCount {
      try runEpisode()
      report.episodes += 1
    }
    if rules.loadsKeys { try runBadStorage() }
    try scaleDown()
    report.fingerprint = simulation.completeFingerprint()
    return report
  }

  func run(for duration: Duration) throws(Violation) {
    let end = simulation.now + duration
    while simulation.now < end {
      let tickEnd = min(end, simulation.now + Self.tick)
      try write(until: tickEnd)
      try simulation.run(until: tickEnd)
      admitJoiningWorkers()
      checks.checkProgress()
      if let violation = simulation.violation { throw violation }
    }
  }

  /// Makes the members of a busy cluster write 100 times a second in total.
  private func write(until end: Instant) throws(Violation) {
    while simulation.now < end, let number = writerRandom?.next() {
      let writers = simulation.liveNodes
      if !writers.isEmpty {
        _ = try? simulation.set(writers[Int(number % UInt64(writers.count))], "load", "\(number)")
      }
      try simulation.run(until: min(end, simulation.now + .milliseconds(10)))
    }
  }

  /// Runs until all nodes agree on the members, each key has a holder, and no key moves any more.
  func settle() throws(Violation) {
    let deadline = simulation.now + RingChecks.settlingLimit
    repeat {
      try run(for: .seconds(1))
      guard simulation.now < deadline else { throw checks.settlingViolation }
    } while !joiningWorkers.isEmpty || !checks.isSettled
    checks.expect(.nothing)
  }
}

// MARK: Processes

extension HandOverTrial {
  func worker(at node: Int) -> SimulatedWorker? { workers.first { $0.node == node } }

  /// The nodes whose processes run or are paused, and that haven't left.
  var members: [Int] { simulation.nodeIndices.filter(simulation.isMember) }

  var isElection: Bool { sharesEvenly && ringKeys.count == 1 }

  @discardableResult
  func addWorker() -> SimulatedWorker { startWorker(at: addNode()) }

  func crash(_ node: Int) {
    let kind: CrashKind = random.chance(1, outOf: 2) ? .process : .host
    checks.recordProcessEnd(at: node, kind)
    simulation.crash(node, kind)
    worker(at: node)?.hasExited = true
    workers.removeAll(where: \.hasExited)
    joiningWorkers.removeAll(where: \.hasExited)
  }

  func restart(_ node: Int) {
    let previous = simulation.read(node) { engine, _ in engine.localID.generation }
    simulation.restart(node, generation: max(generation(at: node), previous + 1))
    startJoining(node)
    if !outsiders.contains(node) { startWorker(at: node) }
  }

  /// Ends the process of a worker that has handed over its keys.
  func retire(_ worker: SimulatedWorker) {
    worker.leaveRing()
    simulation.leaveWhenUnneeded(worker.node) { [self] in
      worker.schedule(after: .milliseconds(500)) { [self] in crash(worker.node) }
    }
  }

  /// Returns a host's wall clock, which keeps its offset through a restart, but for a small step.
  private func generation(at node: Int) -> UInt64 {
    var host = Xoshiro256(seed: simulation.seed &+ UInt64(node) << 32)
    let skew = random.below(1_000) + (rules.majorityOf == nil ? host.below(60_000) : 0)
    return 1_000 + skew + simulation.now.nanoseconds / 1_000_000
  }

  private func addNode() -> Int {
    var configuration = GossipConfiguration()
    configuration.suspicionGrace = suspicionGraces[random.index(suspicionGraces.count)]
    configuration.zone = ZonePlan(seed: simulation.seed)[simulation.nodeIndices.count]
    let node = simulation.add(
      name: "node-\(simulation.nodeIndices.count)",
      generation: generation(at: simulation.nodeIndices.count),
      configuration: configuration
    )
    startJoining(node)
    return node
  }

  /// Gives a new process the members as its seeds.
  private func startJoining(_ node: Int) {
    guard rules.majorityOf == nil else { return join(node) }
    let seeds = members.filter { $0 != node }.map { "\(simulation.endpoint(of: $0))" }
    simulation.start(node, seeds: seeds)
  }

  func join(_ node: Int) {
    let seeds = members.filter { $0 != node }
    guard !seeds.isEmpty else { return }
    simulation.join(node, to: seeds[random.index(seeds.count)])
    simulation.addSeeds(node, seeds)
  }

  @discardableResult
  private func startWorker(at node: Int) -> SimulatedWorker {
    let worker = SimulatedWorker(node: node, in: self)
    workers.append(worker)
    joiningWorkers.append(worker)
    return worker
  }

  private func admitJoiningWorkers() {
    joiningWorkers.removeAll { worker in
      guard simulation.state(of: worker.node) == .running else { return false }
      worker.changeRole { try $0.participate(weight: 100, now: $1) }
      worker.enterRing()
      return true
    }
  }
}

// MARK: Work

extension HandOverTrial: WorkerHost {
  var givesUpLoads: Bool { true }

  func startWork(under ticket: LockTicket, on worker: SimulatedWorker) {
    checks.workStarted(on: ticket.lock, by: worker)
    if rules.loadsKeys { worker.load(ticket) }
  }

  func cancelWork(under ticket: LockTicket, on worker: SimulatedWorker) {
    checks.workCancelled(on: ticket.lock, by: worker)
    worker.finish(ticket, after: randomStopTime())
  }

  func observe(_ action: HandOverAction, of worker: SimulatedWorker) {
    if case .reportOverrun = action { report.overruns += 1 }
  }

  func randomStepTime() -> Duration { .microseconds(20 + random.below(2_000)) }

  /// Returns how long cancelled work takes to stop, or nil if it gets stuck.
  func randomStopTime() -> Duration? {
    // Let work get stuck only if there is a drain period. Otherwise, a node that stops serving
    // would wait for the work forever.
    if hasStuckWork, drain != nil, random.chance(1, outOf: 3) { return nil }
    let isSlow = checks.expectation == .shortPause || hasSlowWork && random.chance(1, outOf: 4)
    guard isSlow else { return randomStepTime() }
    return .milliseconds(random.below(4_500))
  }
}
