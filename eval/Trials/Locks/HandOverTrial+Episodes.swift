import GrapevineSimulation
import GrapevineCore
import GrapevineHandOver

// The episodes of a hand-over trial: harmless faults, planned changes, crashes and partitions.
extension HandOverTrial {
  func runEpisode() throws(Violation) {
    guard rules.majorityOf == nil else { return try runMajorityEpisode() }
    switch random.index(14) {
    case 0, 1: try runHarmlessFaults()
    case 2, 3: try runPlannedChange()
    case 4, 5: try runFaults(hasSplit: false)
    case 6, 7: try runFaults(hasSplit: true)
    case 8, 9: try runChaos()
    case 10: try deafenWorker()
    default: try runOrdinaryTrouble()
    }
  }

  func randomDuration(_ milliseconds: ClosedRange<UInt64>) -> Duration {
    .milliseconds(random.number(in: milliseconds))
  }

  func randomElement<Item>(from items: [Item]) -> Item? {
    items.isEmpty ? nil : items[random.index(items.count)]
  }

  func isRunning(_ node: Int) -> Bool {
    simulation.isMember(node) && simulation.state(of: node) == .running
  }

  func pause(_ node: Int, for time: Duration) {
    simulation.pause(node)
    checks.recordPause(node, for: time)
    simulation.schedule(at: simulation.now + time) { [unowned self] simulation in
      guard simulation.state(of: node) == .paused else { return }
      simulation.resume(node)
      worker(at: node)?.runSteps()
    }
  }

  func block(_ worker: SimulatedWorker, for time: Duration) {
    worker.isBlocked = true
    simulation.schedule(at: simulation.now + time) { _ in worker.isBlocked = false }
  }

  /// Cuts `nodes` off from the others, in one direction or both.
  func cut(_ nodes: [Int]) -> PartitionID {
    let others = simulation.nodeIndices.filter { !nodes.contains($0) }
    switch random.index(3) {
    case 0: return simulation.partitionOneWay(from: nodes, to: others)
    case 1: return simulation.partitionOneWay(from: others, to: nodes)
    default: return simulation.partition(nodes, from: others)
    }
  }
}

// MARK: Faults that must not move any lock

extension HandOverTrial {
  /// Disrupts nodes outside the ring, and pauses workers too briefly for them to lose their locks.
  func runHarmlessFaults() throws(Violation) {
    for _ in 0...random.index(3) {
      if let node = randomElement(from: outsiders.filter(isRunning)), random.chance(2, outOf: 3) {
        try disrupt(outsider: node)
      } else if let worker = randomElement(from: workers) {
        let time = randomDuration(1...checks.harmlessPause.wholeNanoseconds / 1_000_000)
        pause(worker.node, for: time)
        try run(for: time + Self.tick)
      }
      try settle()
    }
  }

  private func disrupt(outsider node: Int) throws(Violation) {
    // Some outages last long enough for the node to expire.
    let time = random.chance(1, outOf: 12) ? .seconds(75) : randomDuration(200...9_000)
    switch random.index(4) {
    case 0:
      crash(node)
      try run(for: time)
      restart(node)
    case 1:
      pause(node, for: time)
      try run(for: time + Self.tick)
    default:
      let partition = cut([node])
      try run(for: time)
      simulation.heal(partition)
    }
  }
}

// MARK: Planned changes

extension HandOverTrial {
  /// Runs a join, a leave or a rolling update.
  private func runPlannedChange() throws(Violation) {
    let (count, kind) = (workers.count, random.index(4))
    let leavers = kind >= 2 ? workers : kind == 1 && count > 2 ? [workers[random.index(count)]] : []
    let joinCount = kind >= 2 ? count : leavers.isEmpty ? 1 : 0
    checks.expect(.plan(members: count, joins: joinCount, leaves: leavers.count))
    if leavers.isEmpty { addWorker() }
    let starts = report.starts
    let overlap = randomDuration(300...3_000)
    for worker in leavers {
      if joinCount > 0 {
        let successor = addWorker()
        while !successor.isInRing { try run(for: Self.tick) }
        try run(for: overlap)
      }
      worker.changeRole { try $0.beginLeaving(now: $1) }
      let deadline = simulation.now + RingChecks.settlingLimit
      while !worker.hasExited {
        try run(for: Self.tick)
        guard simulation.now < deadline else { throw checks.settlingViolation }
      }
    }
    try settle()
    if isElection, report.starts > starts + 2 {
      checks.fail(.economy, 0, "the leader has changed \(report.starts - starts) times")
    }
  }
}

// MARK: Faults that move keys

extension HandOverTrial {
  /// Injects several overlapping faults at random times.
  private func runFaults(hasSplit: Bool) throws(Violation) {
    checks.expect(hasSplit ? .split : .faults)
    hasStuckWork = random.chance(1, outOf: 2)
    var crashed: [Int] = []
    if hasSplit { split() }
    for _ in 0..<(hasSplit ? 0 : 1) + random.index(4) {
      try run(for: randomDuration(0...4_000))
      injectFault(&crashed)
    }
    try run(for: randomDuration(500...8_000))
    simulation.healAll()
    if workers.count < 2 || random.chance(2, outOf: 3) { for node in crashed { restart(node) } }
    try waitUntilSettled()

    // The ring had to settle even with stuck work and with members that serve no keys. Now restore
    // those workers.
    hasStuckWork = false
    for worker in workers where !worker.hasExited && simulation.isMember(worker.node) {
      worker.finishStuckWork()
      worker.startServing()
    }
    for node in outsiders where !simulation.state(of: node).isAlive { restart(node) }
    for _ in workers.count..<max(2, workers.count) { addWorker() }
    try resetWeights()
  }

  private func split() {
    var nodes = members
    random.shuffle(&nodes)
    _ = cut(Array(nodes.prefix(1 + random.index(nodes.count - 1))))
    report.splits += 1
  }

  private func injectFault(_ crashed: inout [Int]) {
    let candidates = workers.filter { isRunning($0.node) && $0.isServing && !$0.isLeaving }
    guard let worker = randomElement(from: candidates) else { return }
    switch random.index(10) {
    case 0 where candidates.count > 1, 1 where candidates.count > 1:
      let node = random.chance(1, outOf: 4) ? randomElement(from: outsiders.filter(isRunning)) : nil
      crashed.append(node ?? worker.node)
      crash(node ?? worker.node)
    case 2, 3: pause(worker.node, for: randomDuration(100...8_000))
    case 4 where workers.count < 2 * Self.workerLimit: addWorker()
    case 5 where candidates.count > 1: worker.changeRole { try $0.beginLeaving(now: $1) }
    case 6:
      // Simulate work that throws: the worker stays in the ring but stops serving.
      worker.stopServing {}
    case 7:
      let (absence, serves) = (randomDuration(0...3_000), random.chance(1, outOf: 2))
      worker.stopServing(cancelsRing: true) {
        worker.leaveRing()
        worker.schedule(after: absence) { worker.enterRing(serves: serves) }
      }
    case 8: block(worker, for: randomDuration(100...8_000))
    default:
      let weight = 1 + random.index(400)
      worker.changeRole { try $0.participate(weight: weight, now: $1) }
    }
  }

  private func waitUntilSettled() throws(Violation) {
    // All pauses and absences end within eight seconds.
    try run(for: .seconds(8))
    let deadline = simulation.now + RingChecks.settlingLimit
    while !checks.isSettled {
      try run(for: .seconds(1))
      guard simulation.now < deadline else { throw checks.settlingViolation }
    }
  }

  private func resetWeights() throws(Violation) {
    for worker in workers where worker.isInRing {
      worker.changeRole { try $0.participate(weight: 100, now: $1) }
    }
    checks.recordChange()
    try settle()
  }
}
