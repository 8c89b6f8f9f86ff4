package import GrapevineSimulation
import GrapevineCore

/// A seeded simulation of broadcasts and calls under crashes, restarts, pauses and partitions.
///
/// In half of the trials, all faults end within the retention period, and no broadcast may be
/// missed. The other half have long partitions and tight limits.
package final class MessageTrial {
  /// The results of a trial.
  package struct Report: Sendable, Hashable {
    package var broadcasts = 0
    /// The number of broadcasts received, summed over all nodes.
    package var deliveries = 0
    package var missed = 0
    /// The number of messages refused because the sender was at capacity.
    package var refusals = 0
    package var answers = 0
    package var unanswered = 0
    /// Processes that crashed or left; each was restarted.
    package var crashes = 0
    package var partitions = 0
    package var fingerprint: UInt64 = 0
  }

  private let simulation: Simulation
  private let check: MessageCheck
  private let isHarsh: Bool
  private let sizeLimit: Int
  private var random: Xoshiro256
  private var report = Report()
  /// For each node, the calls that its current process has made.
  private var calls = PerNode<[CallID]>()

  private static let stepTime = Duration.milliseconds(100)

  /// Creates a trial whose largest messages have about `sizeLimit` bytes.
  package init(seed: UInt64, sizeLimit: Int = ClusterMessage.payloadSizeLimit) {
    self.sizeLimit = sizeLimit
    random = Xoshiro256(seed: seed ^ 0x4D65_7373_6167_6573)
    isHarsh = random.chance(1, outOf: 2)
    var conditions = NetworkConditions()
    let mean = Duration.microseconds(200 + random.below(20_000))
    conditions.latency = .exponential(floor: .microseconds(100), mean: mean)
    if random.chance(3, outOf: 4) { conditions.loss = .percent(random.below(26)) }
    if random.chance(1, outOf: 2) { conditions.duplication = .percent(random.below(20)) }
    if random.chance(1, outOf: 2) { conditions.reordering = .percent(random.below(20)) }
    let checking: Simulation.CheckLevel = random.chance(1, outOf: 4) ? .everything : .limits
    simulation = Simulation(seed: seed, conditions: conditions, checking: checking)
    simulation.checksFalsePositives = false
    check = MessageCheck(simulation)
    check.forbidsMisses = !isHarsh
  }

  /// Runs the trial.
  ///
  /// - Throws: The first violation.
  package func run() throws(Violation) -> Report {
    simulation.eventHandler = { [unowned self] in handle($0.event, at: $0.node) }
    let expiry = Duration.seconds(isHarsh ? 5 + random.index(60) : 60)
    for node in 0..<2 + random.index(random.chance(1, outOf: 8) ? 23 : 7) {
      simulation.add(
        name: "node-\(node)",
        generation: 1_000,
        configuration: randomConfiguration(expiry)
      )
      setUpProcess(node)
    }
    for _ in 0..<(isHarsh ? 500 : 150) {
      for node in simulation.liveNodes where random.chance(1, outOf: UInt64(2 * nodeCount)) {
        random.chance(1, outOf: 4) ? ask(by: node) : broadcast(by: node)
      }
      // Inject faults while messages are in flight.
      try simulation.run(for: .microseconds(random.below(10_000)))
      injectRandomFault()
      try simulation.run(for: Self.stepTime)
    }
    try settle()
    report.fingerprint = simulation.completeFingerprint()
    return report
  }

  private var nodeCount: Int { simulation.nodeIndices.count }

  private func randomConfiguration(_ expiry: Duration) -> GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.memberExpiry = expiry
    configuration.zone = ZonePlan(seed: simulation.seed)[simulation.nodeIndices.count]
    configuration.pushFanout = 2 + random.index(7)
    if random.chance(1, outOf: 8) { configuration.maximumPacketSize = 512 + random.index(8_000) }
    guard isHarsh else { return configuration }
    configuration.messages.retention = .seconds(1 + random.index(20))
    configuration.messages.window = 32_768 << random.index(3)
    configuration.messages.queueLimit = 1 << random.index(14)
    configuration.messages.queueByteLimit = 1_024 << random.index(14)
    configuration.messages.sendByteLimit = 1 << 21
    configuration.messages.receiveByteLimit = 1 << 21
    return configuration
  }
}

// MARK: Workload

extension MessageTrial {
  private func randomSize() -> Int {
    let limit = random.chance(1, outOf: 60) ? sizeLimit : 2 << random.index(14)
    return random.index(min(limit, sizeLimit - 4))
  }

  private func broadcast(by node: Int) {
    let topic = random.index(MessageCheck.topics.count)
    let count = random.chance(1, outOf: 10) ? 1 + random.index(200) : 1
    for _ in 0..<count {
      let size = count > 1 ? random.index(200) : randomSize()
      let payload = check.payload(of: node, topic: topic, size: size)
      simulation.mutate(node) { engine, now in
        guard (try? engine.broadcast(payload, on: MessageCheck.topics[topic], now: now)) != nil
        else { return report.refusals += 1 }
        check.recordBroadcast(payload, by: node, topic: topic)
        report.broadcasts += 1
      }
    }
  }

  private func ask(by node: Int) {
    let names = simulation.members(of: node).map(\.name).filter { _ in random.chance(1, outOf: 2) }
    ask(names, on: "q", size: randomSize(), by: node)
  }

  private func ask(_ names: [String], on topic: String, size: Int, by node: Int) {
    let payload = check.payload(of: node, topic: 0, size: size)
    simulation.mutate(node) { engine, now in
      let end = now + .seconds(5)
      guard
        let call = try? engine.call(.ask, payload, on: topic, to: names, deadline: end, now: now)
      else { return report.refusals += 1 }
      check.recordCall(call.id, payload, to: call.members)
      calls[node].append(call.id)
    }
  }

  private func handle(_ event: EngineEvent, at node: Int) {
    check.didEmit(event, by: node)
    guard case .message(let event) = event else { return }
    switch event {
    case .broadcast: report.deliveries += 1
    case .missed(let count, _, _): report.missed += count
    case .outcome(_, .success): report.answers += 1
    case .outcome(_, .failure): report.unanswered += 1
    case .progress: break
    case .call(let call): simulation.respond(to: call, at: node) { .answer(call.message.payload) }
    }
  }
}

// MARK: Faults

extension MessageTrial {
  private func injectRandomFault() {
    let node = random.index(nodeCount)
    let end = simulation.now + .milliseconds(random.below(isHarsh ? 30_000 : 8_000))
    guard simulation.isMember(node) else {
      if random.chance(1, outOf: 4) { restart(node) }
      return
    }
    guard simulation.state(of: node) == .running, simulation.liveNodes.count > 1 else { return }
    let other = (node + 1 + random.index(nodeCount - 1)) % nodeCount
    switch random.index(200) {
    case 0...2: simulation.crash(node, random.chance(1, outOf: 2) ? .process : .host)
    case 3: simulation.leave(node)
    case 4:
      simulation.pause(node)
      simulation.schedule(at: end) { if $0.state(of: node) == .paused { $0.resume(node) } }
    case 5...7:
      let side = simulation.nodeIndices.filter { $0 == node || random.chance(1, outOf: 3) }
      let cut =
        random.chance(1, outOf: 3)
        ? simulation.partitionOneWay(from: [node], to: [other]) : simulation.isolate(side)
      simulation.schedule(at: end) { $0.heal(cut) }
      report.partitions += 1
    case 8:
      simulation.setLink(from: node, to: other, LinkRule(datagramSizeLimit: random.index(1_000)))
      simulation.schedule(at: end) { $0.setLink(from: node, to: other, nil) }
    default: break
    }
  }

  private func restart(_ node: Int) {
    if simulation.state(of: node).isAlive { simulation.crash(node, .process) }
    simulation.restart(node, generation: 1_000 + simulation.now.nanoseconds / 1_000_000)
    report.crashes += 1
    setUpProcess(node)
  }

  private func setUpProcess(_ node: Int) {
    check.didStart(node)
    calls.reset(node, [])
    let others = simulation.nodeIndices.filter { $0 != node }
    guard !others.isEmpty else { return }
    simulation.join(node, to: others[random.index(others.count)])
    simulation.addSeeds(node, others)
  }

  /// Ends all faults except loss, and requires that every broadcast is received or counted as
  /// missed.
  ///
  /// The method then ends the packet loss too, and requires that every member answers a final call.
  private func settle() throws(Violation) {
    simulation.healAll()
    for node in simulation.nodeIndices {
      simulation.setLinks(of: node, nil)
      if simulation.state(of: node) == .paused { simulation.resume(node) }
      if !simulation.isMember(node) { restart(node) }
    }
    try simulation.run(for: .seconds(10))
    let end = simulation.now + .seconds(120)
    while let (node, detail) = check.firstLaggingNode() {
      guard simulation.now < end else {
        throw simulation.makeViolation(MessageCheck.self, node, detail)
      }
      try simulation.run(for: .seconds(1))
    }
    simulation.conditions.loss = .never
    try simulation.requireConvergence(within: .seconds(60))
    let (before, asker) = (report.answers, random.index(nodeCount))
    let names = simulation.members(of: asker).filter(\.isLive).map(\.name)
    ask(names, on: "last", size: 10, by: asker)
    try simulation.run(for: .seconds(6))
    guard report.answers - before == names.count else {
      let detail = "got \(report.answers - before) of \(names.count) answers without faults"
      throw simulation.makeViolation(MessageCheck.self, asker, detail)
    }
    for node in simulation.liveNodes where calls[node].contains(where: check.isOpen) {
      throw simulation.makeViolation(MessageCheck.self, node, "has a call that never ended")
    }
  }
}
