import GrapevineCore
import GrapevineHandOver
import GrapevineSimulation

// Episodes with a single ordinary fault, which leaves the checks few excuses.
extension HandOverTrial {
  func runOrdinaryTrouble() throws(Violation) {
    switch random.index(6) {
    case 0, 1, 2: try cutOffMinority()
    case 3: try pauseHolder()
    case 4: try blockHolder()
    default: try splitForLong()
    }
    try settle()
  }

  private var randomHolder: SimulatedWorker? {
    randomElement(from: workers.filter { $0.lockCount > 0 })
  }

  /// Cuts off fewer nodes than half of the voters.
  private func cutOffMinority() throws(Violation) {
    var nodes = members
    random.shuffle(&nodes)
    let limit = ((rules.majorityOf ?? checks.voterCount) - 1) / 2
    guard limit > 0 else { return }
    nodes = Array(nodes.prefix(1 + random.index(limit)))
    checks.expect(.minority(nodes))
    _ = cut(nodes)
    report.splits += 1
    try run(for: randomDuration(500...25_000))
    let restarts = random.chance(1, outOf: 4)
    if restarts { crash(nodes[0]) }
    simulation.healAll()
    if restarts { restart(nodes[0]) }
  }

  /// Pauses a holder for just long enough that it may lose its locks.
  private func pauseHolder() throws(Violation) {
    guard let worker = randomHolder else { return }
    let time = checks.harmlessPause + randomDuration(300...700)
    checks.expect(.shortPause)
    pause(worker.node, for: time)
    try run(for: time + Self.tick)
  }

  /// Blocks a holder's threads, pauses it until it is replaced, and then restarts its successor.
  private func blockHolder() throws(Violation) {
    guard workers.count > 2, let worker = randomHolder else { return }
    checks.expect(.faults)
    worker.isBlocked = true
    pause(worker.node, for: .seconds(15))
    try run(for: .seconds(15) - Self.tick)
    checks.expect(.return(worker.node))
    try run(for: .seconds(8))
    checks.expect(.faults)
    if let successor = workers.first(where: { $0 !== worker && $0.lockCount > 0 }) {
      crash(successor.node)
      restart(successor.node)
    }
    try run(for: .seconds(20))
    checks.checkHolders(among: workers.filter { $0 !== worker })
    worker.isBlocked = false
  }

  /// Splits the cluster for long, sometimes until the sides forget each other.
  private func splitForLong() throws(Violation) {
    var nodes = members
    random.shuffle(&nodes)
    checks.expect(.split)
    simulation.isolate(Array(nodes.prefix(1 + random.index(nodes.count - 1))))
    report.splits += 1
    try run(for: randomDuration(50_000...75_000))
    simulation.healAll()
  }
}
