package import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
package import GrapevineSimulation

/// Runs an ``OrdinaryService`` on the production engine, hand-over, server and caller.
package final class ServiceTrial {
  package struct Report: Sendable, Hashable {
    package var requestCount: Int = 0
    /// The requests without an answer, apart from those whose handlers are meant to throw.
    package var failureCount: Int = 0
    /// When the last request that has failed was made, from the start of the traffic.
    package var lastFailure: TimeAmount = .zero
    /// The answered requests among those with the shorter timeout.
    package var impatientAnswerCount: Int = 0
    /// The longest time until an answer, apart from long polls.
    package var longestWait: TimeAmount = .zero
    package var loadCount: Int = 0
    package var reloadCount: Int = 0
    /// When all shards were first loaded.
    package var startupTime: TimeAmount = .zero
    /// The share of the pools' time during an overload that has led to answers.
    package var usefulPercent: Int?
    /// The shards of each ready server at the end.
    package var shares: [Int] = []
  }

  let service: OrdinaryService
  let simulation: Simulation
  let rules: RingRules
  let ringKeys: [RingKey]
  var requests: [PlannedRequest]
  var report: Report = Report()
  var usefulTime: TimeAmount = .zero
  private(set) var troubleAt: Instant = .never
  private let isProtected: Bool
  /// The processes by node; the first is the gateway, which only asks.
  private var processes: [SimulatedServer] = []
  var random: Xoshiro256
  var bank: SimulatedBank

  /// Prepares a run; without protection, nothing is shed, limited, cancelled as stuck or given up.
  package init(_ service: OrdinaryService, isProtected: Bool = true, trace: Trace? = nil) throws {
    (self.service, self.isProtected) = (service, isProtected)
    var conditions = NetworkConditions()
    conditions.latency = .fixed(Duration(service.trip))
    conditions.loss = .percent(UInt64(service.lossPercent))
    simulation = Simulation(
      seed: service.seed,
      conditions: conditions,
      checking: .limits,
      trace: trace
    )
    (simulation.checksFalsePositives, simulation.checksLocks) = (false, false)
    simulation.eventLogLimit = 0
    let names = (0..<(service.shardCount ?? 0)).map { ShardRequest.name(ofShard: $0, in: "trial") }
    let size = service.usesMajority ? service.serverCount : nil
    var rules = try RingRules(prefix: "trial", sharing: names, majorityOf: size)
    rules.loadsKeys = true
    (self.rules, ringKeys) = (rules, names.map(rules.key))
    requests = ServiceTraffic(service).requests
    random = Xoshiro256(seed: service.seed)
    bank = SimulatedBank(isFenced: service.bank?.isFenced == true)
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation.
  package func run() throws(Violation) -> Report {
    simulation.eventHandler = { [unowned self] in
      if $0.node < processes.count { processes[$0.node].handle($0.event) }
    }
    // Break the reference cycle between scheduled actions and processes.
    defer { simulation.releaseScheduledActions() }
    let createdAt = simulation.now
    for _ in 0...service.serverCount { addProcess() }
    try simulation.run(until: createdAt + .seconds(1))
    try run(until: "all shards are loaded", isLoaded)
    report.startupTime = simulation.now.since(createdAt)

    let start = simulation.now
    troubleAt = start.advanced(by: ServiceTraffic.troubleStart)
    for (index, request) in requests.enumerated() {
      guard let offset = request.offset else { continue }
      processes[0].worker.schedule(after: Duration(offset)) { [self] in
        processes[0].caller.ask(index) { _ in }
      }
    }
    try simulation.run(until: troubleAt)
    if service.trouble == .crash { stop(servers[0].worker) }
    if service.hasRollout { try rollOut() }
    if let bank = service.bank { try runBankEvents(hasFaults: bank.hasFaults) }
    let count = requests.count { $0.offset != nil }
    try run(until: "each request has a result", report.requestCount == count)
    try run(
      until: "all handlers end, and all shards are loaded",
      servers.allSatisfy(\.isIdle) && isLoaded
    )
    report.shares = servers.filter(\.worker.canServe).map(\.loadedShards.count)
    if isProtected { checkOutcome() }
    if let violation = simulation.violation { throw violation }
    return report
  }

  var servers: [SimulatedServer] { processes.dropFirst().filter { !$0.worker.hasExited } }
  private var isLoaded: Bool { servers.reduce(0) { $0 + $1.loadedShards.count } == ringKeys.count }

  private func run(until goal: String, _ isReached: @autoclosure () -> Bool) throws(Violation) {
    let deadline = simulation.now + .seconds(900)
    while !isReached() {
      try simulation.run(until: simulation.now + .milliseconds(100))
      if simulation.now > deadline { fail(.progress, 0, "waited in vain until \(goal)") }
      if let violation = simulation.violation { throw violation }
    }
  }
}

// MARK: Processes

extension ServiceTrial {
  func name(ofServerFor request: PlannedRequest) -> String {
    "node-\(1 + request.key % service.serverCount)"
  }

  private var serverRules: ServerRules {
    let isSharded = service.shardCount != nil
    let limit: Int? = isSharded ? service.concurrencyLimit ?? .max : nil
    var rules = ServerRules(runLimit: limit, queueLimit: (isProtected ? 10_000 : 1 << 24, 1 << 40))
    (rules.shardCount, rules.ordersKeys) = (service.shardCount, service.ordersKeys)
    rules.shedsLoad = isProtected
    if isSharded {
      rules.overtime = isProtected ? TimeAmount(HandOverTiming.defaultPatience) : .max
    }
    return rules
  }

  func addProcess() {
    let generation = 1_000 + simulation.now.nanoseconds / 1_000_000
    let node = simulation.add(name: "node-\(processes.count)", generation: generation)
    let process = SimulatedServer(node: node, rules: serverRules, in: self)
    processes.append(process)
    guard node > 0 else { return }
    simulation.join(node, to: 0)
    simulation.addSeeds(node, [0])
    guard service.shardCount != nil else { return }
    process.worker.schedule(after: .milliseconds(500)) { process.worker.enterRing() }
  }

  /// Replaces the servers one by one; a majority has no room for an extra one.
  func rollOut() throws(Violation) {
    func startNext() throws(Violation) {
      addProcess()
      try run(until: "a new server is ready", processes.last?.worker.canServe == true)
      if service.usesMajority { try simulation.run(until: simulation.now + .seconds(3)) }
    }
    for old in servers.map(\.worker) {
      if !service.usesMajority { try startNext() }
      try stopGracefully(old)
      if service.usesMajority { try startNext() }
    }
  }

  func stopGracefully(_ worker: SimulatedWorker) throws(Violation) {
    worker.changeRole { try $0.beginLeaving(now: $1) }
    try run(until: "a server has stopped", worker.hasExited)
  }

  func stop(_ worker: SimulatedWorker) {
    simulation.crash(worker.node, .process)
    worker.hasExited = true
  }
}

extension ServiceTrial: WorkerHost {
  var drain: Duration? { nil }
  var givesUpLoads: Bool { isProtected }

  /// Depends only on the time, so that both runs of a service stay alike until a protection acts.
  func randomStepTime() -> Duration {
    var random = Xoshiro256(seed: service.seed ^ simulation.now.nanoseconds)
    return .microseconds(20 + random.below(500))
  }

  func startWork(under ticket: LockTicket, on worker: SimulatedWorker) {
    processes[worker.node].load(shard(of: ticket), under: ticket)
  }

  func cancelWork(under ticket: LockTicket, on worker: SimulatedWorker) {
    processes[worker.node].drain(shard(of: ticket), under: ticket)
  }

  func observe(_ action: HandOverAction, of worker: SimulatedWorker) {
    switch action {
    case .release(let ticket, _, _), .revoke(let ticket):
      processes[worker.node].endLock(of: shard(of: ticket), ticket)
    case .announce: processes[worker.node].caller.handleMemberChange()
    case .acquire, .cancelAcquisition, .grant, .drain, .reportStop, .reportOverrun,
      .reportDelay, .reportStuckLoad:
      break
    }
  }

  /// Leaves after the time that a real node gives its callers to learn of the new holders.
  func retire(_ worker: SimulatedWorker) {
    worker.leaveRing()
    worker.schedule(after: .milliseconds(500)) { [self] in simulation.leave(worker.node) }
    worker.schedule(after: .seconds(1)) { [self] in stop(worker) }
  }

  private func shard(of ticket: LockTicket) -> Int {
    ringKeys.firstIndex { $0.lock == ticket.lock } ?? 0
  }
}
