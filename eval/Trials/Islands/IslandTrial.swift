package import GrapevineSimulation
import GrapevineCore
import GrapevineHandOver
import GrapevineSharding

/// A seeded simulation of an election among hosts that find each other through a slow DNS.
///
/// The last member of each host is a candidate from its start. The hosts start cold, go through
/// random episodes, and scale down to one. Hosts without candidates may join that one.
package final class IslandTrial {
  package enum Settings: Sendable { case `default`, stopsInMinority, minorityWait }

  enum Guarantee: String {
    case stop = "with stopsInMinority, an island isn't ready"
    case progress = "a group of hosts that may have a leader gets exactly one"
  }

  let simulation: Simulation
  let rules: RingRules
  let ringKeys: [RingKey] = [RingKey("leader", prefix: "trial")]
  let settings: Settings
  var random: Xoshiro256
  var report: HandOverTrial.Report = HandOverTrial.Report()
  var isDNSDown: Bool = false
  private(set) var workers: [SimulatedWorker] = []
  private var allHosts: [SimulatedHost] = []
  private let cacheTime: Duration

  package init(seed: UInt64, _ settings: Settings, trace: Trace? = nil) throws {
    var random = Xoshiro256(seed: seed ^ 0x4973_6C61_6E64)
    let conditions = NetworkConditions(latencyLimit: 10_000, lossOdds: (1, 2), &random)
    simulation = Simulation(seed: seed, conditions: conditions, checking: .limits, trace: trace)
    (simulation.checksFalsePositives, simulation.checksLocks) = (false, settings != .minorityWait)
    simulation.eventLogLimit = 0
    rules = try RingRules(prefix: "trial", sharing: ["leader"], majorityOf: nil)
    cacheTime = .seconds([0, 5, 30][random.index(3)])
    (self.random, self.settings) = (random, settings)
  }

  /// Runs the trial, and throws its first violation.
  package func run() throws(Violation) -> HandOverTrial.Report {
    simulation.eventHandler = { [unowned self] in handle($0.event, at: $0.node) }
    simulation.nameService = { [unowned self] _, node in lookUpSeeds(at: node) }
    defer { simulation.releaseScheduledActions() }
    try startCold()
    for _ in 0..<2 { try runEpisode() }
    try scaleDown()
    if settings == .default, random.chance(1, outOf: 2) { try cutOffVoters() }
    report.fingerprint = simulation.completeFingerprint()
    return report
  }

  var hosts: [SimulatedHost] { allHosts.filter(\.isRunning) }
  var leaders: [Int] { simulation.holders(of: ringKeys[0].lock) }

  @discardableResult
  func addHost(memberCount: Int, hasCandidate: Bool = true) -> SimulatedHost {
    var configuration = GossipConfiguration()
    configuration.stopsInMinority = settings == .stopsInMinority
    configuration.minorityWait = settings == .minorityWait ? .seconds(20) : nil
    let host = SimulatedHost(memberCount: memberCount, configuration, in: simulation, &random)
    allHosts.append(host)
    if hasCandidate { addCandidate(on: host) }
    return host
  }

  /// Starts the processes of a host again, at their old addresses.
  func reboot(_ host: SimulatedHost) {
    host.restart()
    addCandidate(on: host)
  }

  func addCandidate(on host: SimulatedHost) {
    let worker = SimulatedWorker(node: host.nodes[host.nodes.count - 1], in: self)
    workers.append(worker)
    worker.enterRing()
  }

  func crash(_ node: Int, _ kind: CrashKind = .host) {
    simulation.crash(node, kind)
    workers.first { $0.node == node }?.hasExited = true
    workers.removeAll(where: \.hasExited)
    guard let host = allHosts.first(where: { $0.nodes[0] == node }) else { return }
    host.listing = host.listing.clamped(to: .zero..<simulation.now + Duration.seconds(5))
  }

  func leave(_ node: Int) {
    simulation.leaveWhenUnneeded(node) { [unowned self] in
      simulation.schedule(at: simulation.now + Duration.seconds(2)) { _ in self.crash(node) }
    }
  }

  func run(for duration: Duration) throws(Violation) { try simulation.run(for: duration) }

  func violation(_ guarantee: Guarantee, _ detail: String) -> Violation {
    Violation(
      check: "\(guarantee)",
      reason: guarantee.rawValue,
      seed: simulation.seed,
      time: simulation.now,
      node: leaders.first ?? 0,
      detail:
        "\(detail); hosts \(hosts.map(\.nodes)), leaders \(leaders), "
        + "settings \(settings)"
    )
  }

  private func lookUpSeeds(at node: Int) -> [Endpoint] {
    let listed = allHosts.filter { !isDNSDown && $0.listing.contains(simulation.now) }
    let host = allHosts.first { $0.nodes.contains(node) }
    return host?.lookUp(listed: listed.map { $0.nodes[0] }, cacheTime: cacheTime) ?? []
  }

  private func handle(_ event: EngineEvent, at node: Int) {
    workers.first { $0.node == node }?.handle(event)
    if case .lockLost = event { report.losses += 1 }
  }
}

extension IslandTrial: WorkerHost {
  var drain: Duration? { .seconds(1) }
  var givesUpLoads: Bool { true }

  func randomStepTime() -> Duration { .microseconds(20 + random.below(2_000)) }

  func startWork(under ticket: LockTicket, on worker: SimulatedWorker) { report.starts += 1 }

  func cancelWork(under ticket: LockTicket, on worker: SimulatedWorker) {
    worker.finish(ticket, after: randomStepTime())
  }

  func observe(_ action: HandOverAction, of worker: SimulatedWorker) {}

  func retire(_ worker: SimulatedWorker) {
    worker.leaveRing()
    leave(worker.node)
  }
}
