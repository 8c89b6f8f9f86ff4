import GrapevineCore
import GrapevineHandOver
import GrapevineSimulation

// The episode in which the loads of a new worker fail, hang or are slow.
extension HandOverTrial {
  func runBadStorage() throws(Violation) {
    checks.expect(.faults)
    if rules.majorityOf != nil {
      guard workers.count > 2 else { return }
      workers[0].changeRole { try $0.beginLeaving(now: $1) }
      try settle()
      checks.expect(.faults)
    }
    let newcomer = addWorker()
    let kinds: [SimulatedWorker.Storage] = [.failing, .hanging, .slow(randomDuration(50...1_000))]
    let kind = random.index(kinds.count)
    newcomer.storage = kinds[kind]
    // A hanging load keeps its key for 5 s.
    let limit = RingChecks.gapLimit + .seconds(newcomer.storage == .hanging ? 5 : 1)
    try watchLoads(for: .seconds(40), gapLimit: limit)
    if kind < 2, ringKeys.count >= workers.count, newcomer.canServe {
      checks.fail(.progress, newcomer.node, "is ready, but can't load")
    }

    // All storage fails for a while, and one process restarts meanwhile.
    if random.chance(1, outOf: 3) {
      let node = workers[0].node
      crash(node)
      restart(node)
      for worker in workers { worker.storage = .failing }
      try run(for: randomDuration(1_000...20_000))
    }
    for worker in workers { worker.storage = .quick }
    try run(for: .seconds(45))
    try settle()
    for worker in workers {
      let count = worker.work.count(where: \.isLoaded)
      guard count < ringKeys.count / workers.count || !worker.canServe else { continue }
      checks.fail(.progress, worker.node, "has loaded only \(count) keys, or isn't ready")
    }
    try watchLoads(for: Self.tick, gapLimit: .zero)
  }

  /// Runs, and checks that each key is loaded somewhere except for short gaps.
  private func watchLoads(for duration: Duration, gapLimit: Duration) throws(Violation) {
    let (start, end) = (simulation.now, simulation.now + duration)
    var loadedAt: [LockID: Instant] = [:]
    while simulation.now < end {
      try run(for: Self.tick)
      for work in workers.flatMap(\.work) where work.isLoaded {
        loadedAt[work.ticket.lock] = simulation.now
      }
      for key in ringKeys where (loadedAt[key.lock] ?? start) + gapLimit < simulation.now {
        checks.fail(.progress, 0, "\(key.name) has been loaded nowhere for \(gapLimit)")
      }
      if let violation = simulation.violation { throw violation }
    }
  }
}
