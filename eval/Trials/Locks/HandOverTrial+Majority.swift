import GrapevineCore
import GrapevineHandOver
import GrapevineSimulation

// The episodes that test leases. They keep to the conditions: clock rates within 15% of each other,
// and for a majority ring no more members than its size, and wall clocks within 2 s.
extension HandOverTrial {
  func runMajorityEpisode() throws(Violation) {
    guard report.episodes.isMultiple(of: 2) else { return try runChaos() }
    switch random.index(6) {
    case 0: try runHarmlessFaults()
    case 1: try runRollingUpdate()
    case 2: try deafenWorker()
    default: try runOrdinaryTrouble()
    }
  }

  private func runRollingUpdate() throws(Violation) {
    guard workers.count > 2 else { return }
    checks.expect(.faults)
    for worker in workers {
      worker.changeRole { try $0.beginLeaving(now: $1) }
      let successor = addWorker()
      let deadline = simulation.now + RingChecks.settlingLimit
      while !isReady(successor) {
        try run(for: Self.tick)
        guard simulation.now < deadline else { throw checks.settlingViolation }
      }
      try run(for: .seconds(2))
    }
    try settle()
  }

  /// Returns whether a worker would pass the readiness probe, for which a rollout must wait.
  private func isReady(_ worker: SimulatedWorker) -> Bool {
    worker.isInRing
      && simulation.read(worker.node) {
        $0.livePeerCount > 0 && $0.firstStartingRing(now: $1) == nil
      }
  }

  /// Returns whether `nodes` are most of the voters of each set that the `askers` know.
  func hasVoters(_ nodes: [Int], for askers: [Int]) -> Bool {
    let keys = nodes.map { simulation.read($0) { engine, _ in engine.ownKey } }
    let sets = askers.flatMap { simulation.read($0) { engine, _ in engine.roster?.sets ?? [] } }
    return !sets.isEmpty
      && sets.allSatisfy { 2 * $0.voters.count(where: keys.contains) > $0.voters.count }
  }

  /// Runs the operator's command, if the voters can't do without a host that has no process.
  ///
  /// - Returns: Whether the voters are in that state.
  func recoverIfNeeded(hasWaited: Bool) -> Bool {
    let nodes = members
    let hasLease = nodes.contains { node in
      simulation.read(node) { engine, _ in engine.leaseTerm(in: Self.scope.id) != nil }
    }
    guard rules.majorityOf == nil, !hasLease, checks.hasHiddenEnd, !hasVoters(nodes, for: nodes)
    else { return false }
    if hasWaited, let node = randomElement(from: nodes) {
      report.recoveries += 1
      simulation.mutate(node) { $0.abandonMissingVoters(now: $1) }
    }
    return true
  }

  /// Stops all workers in turn; each must cancel its work before its lease ends.
  func scaleDown() throws(Violation) {
    checks.expect(.split)
    checks.isScalingDown = true
    for worker in workers {
      worker.changeRole { try $0.beginLeaving(now: $1) }
      try run(for: .seconds(4))
    }
  }

  /// Lets a worker send but not receive; another must still get a lock once that lease is over.
  func deafenWorker() throws(Violation) {
    guard workers.count > 2 else { return }
    let (deaf, claimant, lock) = (workers[0].node, workers[1].node, MajorityChecks.locks[0])
    checks.expect(.minority([deaf]))
    simulation.partitionOneWay(from: members.filter { $0 != deaf }, to: [deaf])
    simulation.mutate(claimant) { $0.claimLock(lock, in: Self.scope.id, now: $1) }
    // Earlier pauses can add 3 s to a default lease, and 3.6 s to the voters' memory.
    let growth = Duration.milliseconds(rules.majorityOf == nil ? 6_600 : 0)
    try run(for: .seconds(8) + growth + checks.extraMemory * 2)
    if simulation.holders(of: lock).isEmpty {
      checks.fail(.progress, claimant, "still waits for the deaf node \(deaf)")
    }
    simulation.mutate(claimant) { $0.releaseLock(lock, now: $1) }
    simulation.healAll()
    try settle()
  }

  /// Mixes all faults, while the workers also compete for some locks directly.
  func runChaos() throws(Violation) {
    checks.expect(.split)
    let (pace, churn) = ([4, 15, 40][random.index(3)], [0, 2, 5][random.index(3)])
    let tenure = [3, 30, 300][random.index(3)]
    for _ in 0..<300 {
      if random.index(pace) == 0 {
        if random.index(10) < churn { replaceWorker() }
        injectChaos()
      }
      for worker in workers where worker.isInRing && isRunning(worker.node) {
        compete(worker.node, releaseOdds: tenure)
        if random.chance(1, outOf: 20) { worker.drift(for: randomDuration(1_000...7_000), &random) }
      }
      try run(for: Self.tick)
    }
    healLinks()
    for worker in workers {
      worker.schedule(after: .zero) { [self] in
        for lock in MajorityChecks.locks {
          simulation.mutate(worker.node) { $0.releaseLock(lock, now: $1) }
        }
        // All the members that it knew may be gone, as may its seeds.
        if simulation.isMember(worker.node) { join(worker.node) }
      }
    }
    try settle()
  }

  private func compete(_ node: Int, releaseOdds: Int) {
    for lock in MajorityChecks.locks {
      if simulation.read(node, { engine, _ in engine.isClaiming(lock) }) {
        if random.index(releaseOdds) == 0 {
          simulation.mutate(node) { $0.releaseLock(lock, now: $1) }
        }
      } else if random.chance(1, outOf: 5) {
        simulation.mutate(node) { $0.claimLock(lock, in: Self.scope.id, now: $1) }
      }
    }
  }

  private func replaceWorker() {
    let candidates = workers.filter { $0.isInRing && isRunning($0.node) && !$0.isLeaving }
    guard let worker = randomElement(from: candidates) else { return }
    // If most seeds were new, the next process would take the cluster for a cold one.
    let hasNewSeed = members.contains { simulation.read($0) { engine, _ in engine.roster == nil } }
    guard rules.majorityOf != nil || !hasNewSeed else { return }
    switch random.index(3) {
    case 0:
      worker.changeRole { try $0.beginLeaving(now: $1) }
      block(worker, for: randomDuration(0...15_000))
      addWorker()
    case 1:
      crash(worker.node)
      addWorker()
    default:
      crash(worker.node)
      restart(worker.node)
    }
  }

  private func injectChaos() {
    let (kind, nodes) = (random.index(10), members)
    if kind < 2, let worker = randomElement(from: workers.filter { isRunning($0.node) }) {
      let time = randomDuration(100...5_000)
      return kind == 0 ? pause(worker.node, for: time) : block(worker, for: time)
    }
    healLinks()
    guard kind > 2 else { return }
    report.splits += 1
    guard kind > 6 else { return _ = cut(nodes.filter { _ in random.chance(1, outOf: 2) }) }
    for source in nodes {
      for target in nodes where target != source {
        switch random.index(8) {
        case 0, 1, 2: simulation.partitionOneWay(from: [source], to: [target])
        case 3, 4:
          let delay = randomDuration(100...[250, 500, 3_000][random.index(3)])
          checks.hasSlowLinks = true
          simulation.setLink(from: source, to: target, LinkRule(latency: .fixed(delay)))
        default: break
        }
      }
    }
  }

  private func healLinks() {
    simulation.healAll()
    checks.hasSlowLinks = false
    for node in members { simulation.setLinks(of: node, nil) }
  }
}
