internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import GrapevineTrials

/// A cluster of production engines that runs in the simulator, on a virtual clock.
///
/// A node's state changes only during its own steps, so conditions are checked after each step and
/// never polled. Time measurements are therefore exact and cost almost nothing.
final class SimulatedCluster: Cluster {
  let simulation: Simulation
  private let configuration: GossipConfiguration
  private var isRecordingDownReports = false
  private(set) var downReports: [DownReport] = []
  private(set) var problems: [String] = []
  let pollingErrors: [Double] = []
  var workload: Workload?
  /// The nodes whose arrivals are recorded.
  private var observers: Set<Int> = []
  private var arrivals: [Arrival] = []

  init(_ options: Options, seed: UInt64) {
    var conditions = NetworkConditions()
    conditions.loss = Ratio(options.loss)
    conditions.latency = .uniform(options.latency)
    simulation = Simulation(
      seed: seed,
      conditions: conditions,
      checking: options.runsChecks ? .everything : .limits
    )
    simulation.eventLogLimit = 0
    if options.zoneCount > 0 {
      simulation.regions = Regions(count: options.zoneCount, latency: .fixed(options.zoneLatency))
    }
    configuration = GossipConfiguration(options)
    simulation.eventHandler = { [unowned self] in handleEvent($0) }
  }

  private func handleEvent(_ observed: ObservedEvent) {
    if case .member(.down(let member)) = observed.event, isRecordingDownReports {
      downReports.append(DownReport(time: observed.time, node: observed.node, member: member))
    }
    if case .member(.keySet(let owner, let entry)) = observed.event,
      observers.contains(observed.node)
    {
      arrivals.append((observed.time, observed.node, owner.name, entry.key, entry.version))
    }
    guard case .joinFinished(_, let outcome) = observed.event else { return }
    let name = name(of: observed.node)
    // Ignore `.closed`. A node can leave as soon as the other nodes know it, while its join is
    // still running.
    if case .failed(let reason) = outcome, reason != .closed {
      problems.append("\(name) could not join: \(reason)")
    } else if case .full(let limit) = outcome {
      problems.append("\(name) could not join: the member limit is \(limit)")
    }
  }

  var now: Instant { simulation.now }

  func start(_ name: String) -> Int {
    var configuration = configuration
    configuration.zone = Regions.zone(
      of: simulation.nodeIndices.count,
      among: simulation.regions?.count ?? 0
    )
    return simulation.add(name: name, configuration: configuration)
  }

  func join(_ nodes: [Int], through member: Int) {
    for node in nodes { simulation.join(node, to: member) }
  }

  func leave(_ node: Int) { simulation.leave(node) }

  @discardableResult
  func update(_ node: Int, _ changes: [Change]) throws -> Version {
    try CommandError.explaining("\(name(of: node)) refused a change") {
      try simulation.update(node, changes)
    }
  }

  func id(of node: Int) -> MemberID { read(node) { engine, _ in engine.localID } }

  func read<Result>(_ node: Int, _ body: (borrowing Engine, Instant) -> Result) -> Result {
    simulation.read(node) { engine, now in body(engine, now) }
  }

  func prometheusText(of node: Int) -> String? { nil }

  func crossingBytes(of node: Int) -> Int { simulation.traffic(of: node).crossingBytes }

  func recordDownReports() { isRecordingDownReports = true }

  func recordArrivals(at nodes: [Int]) { observers.formUnion(nodes) }

  func drainArrivals() -> [Arrival] {
    defer { arrivals = [] }
    return arrivals
  }
}

// MARK: Faults
extension SimulatedCluster {
  func kill(_ node: Int, _ kind: KillMode) {
    guard simulation.state(of: node).isAlive else { return }
    simulation.crash(node, kind == .silence ? .host : .process)
  }

  func split(_ sides: [[Int]]) {
    for (index, side) in sides.enumerated() {
      for other in sides[(index + 1)...] { simulation.partition(side, from: other) }
    }
  }

  func cutOneWay(_ links: [(source: Int, target: Int)]) {
    for link in links { simulation.partitionOneWay(from: [link.source], to: [link.target]) }
  }

  func heal() { simulation.healAll() }

  func limitLinks(to speed: LinkSpeed) {
    let rate = UInt64(speed.bytesPerSecond)
    simulation.conditions.nodeBandwidth = rate
    simulation.conditions.lineQueueLimit = rate / 5 + 4_000
  }

  func resetPacketPeaks() { simulation.resetPeaks() }

  func packetPeak(of nodes: [Int]) -> Int? {
    nodes.map { simulation.traffic(of: $0).packetsPerSecondPeak }.max()
  }
}

extension SimulatedCluster {
  /// Runs the simulation until `end` or until `visit` returns false.
  ///
  /// Calls `visit` after each step of a node, and `onProgress` periodically.
  private func run(until end: Instant, onProgress: () -> Void = {}, _ visit: (Int) -> Bool) throws {
    var steps = 0
    while true {
      let deadline = min(end, workload?.deadline ?? end)
      let stopTime = try CommandError.explaining("the simulator found a violated invariant") {
        try simulation.run(deadline: deadline) { _, node in
          steps += 1
          if steps % 1_024 == 0 { onProgress() }
          return visit(node)
        }
      }
      guard stopTime == nil, deadline < end else { return }
      try workload?.writeDue(to: self)
    }
  }

  func sleep(_ duration: Duration, _ onProgress: () -> Void) throws {
    try run(until: now + duration, onProgress: onProgress) { _ in true }
  }

  func measureTimes(
    of nodes: [Int],
    since begin: Instant,
    limit: Duration,
    _ onProgress: (_ reachedCount: Int) -> Void,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?] {
    var reached = [Int: Duration](minimumCapacity: nodes.count)
    var pending = Set(nodes)
    func checkNode(_ node: Int) {
      guard pending.contains(node), isReached(node) else { return }
      pending.remove(node)
      reached[node] = now.duration(since: begin)
    }
    for node in nodes { checkNode(node) }
    try run(until: begin + limit, onProgress: { onProgress(reached.count) }) { node in
      checkNode(node)
      return !pending.isEmpty
    }
    return nodes.map { reached[$0] }
  }

  func observe(until end: Instant, _ visit: (_ node: Int) -> Bool) throws {
    try run(until: end) { simulation.state(of: $0) != .running || visit($0) }
  }
}
