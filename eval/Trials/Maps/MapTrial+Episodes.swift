import GrapevineCore
import GrapevineMaps
import GrapevineSimulation

// The things that happen to a map's members. One member that has loaded the map always stays.
extension MapTrial {
  func start() throws(Violation) {
    addUser()
    for _ in 0..<random.index(3) { startNode() }
    // Members that start a map together may each take their own wall clock, and end entries early.
    if rules.lifetime != nil { try settle() }
    for _ in 0..<1 + random.index(5) { addUser() }
    try settle()
  }

  func runEpisode() throws(Violation) {
    try work(for: random.time(below: .seconds(10)))
    let user = users[random.index(users.count)]
    if var replica = user.replica {
      snapshots.append(replica.snapshot(now: simulation.read(user.node) { $1 }).bytes)
    }
    switch random.index(5) {
    case 0: try kill(user)
    case 1: for old in users { try replace(old) }
    case 2: try pause(user)
    default: try partition()
    }
    try work(for: random.time(below: .seconds(3)))
    guard random.chance(1, outOf: 3) else { return }
    let snapshot = snapshots[random.index(snapshots.count)]
    _ = users[random.index(users.count)].call { try $0.merge(snapshot, now: $1) }
  }

  /// Starts a process that uses the map, on a host whose clock may be wrong by weeks.
  @discardableResult
  func addUser(restarting node: Int? = nil) -> SimulatedMapUser {
    let wall = (1 << 50) + random.below(random.chance(1, outOf: 2) ? 1 << 42 : 1_000)
    let user = SimulatedMapUser(
      node: startNode(restarting: node),
      wallMicroseconds: wall,
      trial: self
    )
    users.append(user)
    return user
  }

  @discardableResult
  private func startNode(restarting old: Int? = nil) -> Int {
    let seeds = simulation.liveNodes.filter { !away.contains($0) && simulation.isMember($0) }
    let generation = simulation.now.since(.zero).wholeMilliseconds + 1 + random.below(3) * 100_000
    if let old { simulation.restart(old, generation: generation) }
    let node =
      old ?? simulation.add(name: "node-\(simulation.nodeIndices.count)", generation: generation)
    simulation.setDrift(node, partsPerMillion: Int64(random.below(1_000)) - 500)
    let addresses = seeds.suffix(3).map { "\(simulation.endpoint(of: $0))" }
    simulation.start(node, seeds: addresses)
    return node
  }

  private func end(_ user: SimulatedMapUser) {
    user.hasEnded = true
    users.removeAll { $0 === user }
  }

  /// Kills a process in the middle of a write, and starts another.
  private func kill(_ user: SimulatedMapUser) throws(Violation) {
    write(by: user)
    try simulation.run(for: Duration(random.time(below: .milliseconds(50))))
    simulation.crash(user.node, random.chance(1, outOf: 2) ? .process : .host)
    end(user)
    report.kills += 1
    try work(for: random.time(below: random.chance(1, outOf: 4) ? .seconds(80) : .seconds(1)))
    addUser(restarting: random.chance(1, outOf: 2) ? user.node : nil)
  }

  /// Runs one step of a rollout, in which the old process writes until it leaves.
  private func replace(_ old: SimulatedMapUser) throws(Violation) {
    let new = addUser()
    for _ in 0..<600 where !new.isLoaded { try work(for: .milliseconds(1)) }
    guard old.isActive else { return }
    _ = simulation.mutate(old.node) { try? $0.beginLeaving(now: $1) }
    old.reloadOwnKeys()
    try work(for: random.time(below: .seconds(1)))
    let count = old.waits.count
    write(by: old)
    for _ in 0..<1_000 where old.waits.count > count { try simulation.run(for: .milliseconds(10)) }
    end(old)
    simulation.leave(old.node)
    try work(for: random.time(below: .milliseconds(500)))
    simulation.crash(old.node, .process)
  }

  private func pause(_ user: SimulatedMapUser) throws(Violation) {
    away = [user.node]
    simulation.pause(user.node)
    try stayAway { simulation.resume(user.node) }
  }

  /// Cuts off fewer than half of the nodes; the others may lose and replace a process meanwhile.
  private func partition() throws(Violation) {
    var nodes = simulation.liveNodes
    random.shuffle(&nodes)
    away = Array(nodes.prefix(1 + random.index(max(1, (nodes.count - 1) / 2))))
    let id = simulation.isolate(away)
    let staying = users.filter { !away.contains($0.node) }
    if staying.count > 1, nodes.count > 2 * away.count + 1, random.chance(1, outOf: 3) {
      try work(for: random.time(below: .seconds(5)))
      try kill(staying[random.index(staying.count)])
    }
    try stayAway { simulation.heal(id) }
  }

  private func stayAway(then comeBack: () -> Void) throws(Violation) {
    func horizon() -> UInt64? { users.compactMap { $0.replica?.content.horizon }.max() }
    let before = horizon()
    try work(for: random.time(below: random.chance(1, outOf: 2) ? .seconds(10) : .seconds(150)))
    comeBack()
    report.absences += 1
    if horizon() != before { report.compactions += 1 }
  }
}
