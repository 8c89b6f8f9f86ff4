import GrapevineCore
import GrapevineSimulation

// What happens to the hosts, and what must hold afterward.
extension IslandTrial {
  /// How long a minority may take to notice; a single observer's suspicion alone takes 10 s.
  private static var stopLimit: Duration { .seconds(30) }
  /// How long hosts may take to agree on a leader, with the DNS cache and the minority wait.
  private static var settlingLimit: Duration { .seconds(90) }

  func startCold() throws(Violation) {
    let (spread, memberLimit) = ([1, 2_000, 10_000][random.index(3)], 1 + random.index(3))
    for _ in 0...random.index(5) {
      addHost(memberCount: 1 + random.index(memberLimit))
      try run(for: .milliseconds(random.index(spread)))
    }
    try settle(hosts, after: "a cold start")
  }

  func runEpisode() throws(Violation) {
    report.episodes += 1
    var (most, few): ([SimulatedHost], [SimulatedHost]) = (hosts, [])
    random.shuffle(&most)
    while 2 * (few + [most[0]]).flatMap(\.nodes).count < hosts.flatMap(\.nodes).count,
      few.isEmpty || random.chance(1, outOf: 2)
    {
      few.append(most.removeFirst())
    }
    switch random.index(few.isEmpty ? 3 : 8) {
    case 0: try rollOut()
    case 1: try startWithoutDNS()
    case 2: try restart(hosts.filter { _ in random.chance(2, outOf: 3) })
    case 3: try replaceDead(most, survivors: few)
    case 4: try rebootCutOff(few[0])
    default: try cut(few, from: most)
    }
    try settle(hosts, after: "the end of an episode")
  }

  func scaleDown() throws(Violation) {
    let last = hosts[random.index(hosts.count)]
    let others = hosts.filter { $0 !== last }
    if random.chance(1, outOf: 2) {
      try stop(others)
    } else {
      for node in others.flatMap(\.nodes) { crash(node, .process) }
    }
    try run(for: Self.stopLimit)
    try settle([last], after: "a scale-down")
  }

  /// Cuts the voters off from a larger side, which then gets its first candidate.
  func cutOffVoters() throws(Violation) {
    let first = hosts[0]
    for _ in 0..<(10 + random.index(3)) { addHost(memberCount: 1, hasCandidate: false) }
    try settle(hosts, after: "the start of hosts without candidates")
    let voters = simulation.read(first.nodes[0]) { engine, _ in engine.roster?.voters ?? [] }
    let others = hosts.filter { host in
      host !== first
        && !voters.contains(simulation.read(host.nodes[0]) { engine, _ in engine.ownKey })
    }
    simulation.isolate(others.flatMap(\.nodes))
    try run(for: .seconds(random.index(60)))
    addCandidate(on: others[0])
    try run(for: .seconds(15))
    simulation.healAll()
    try settle(hosts, after: "a cut between the voters and the rest")
  }

  private func rollOut() throws(Violation) {
    for old in hosts {
      let new = addHost(memberCount: old.nodes.count)
      try wait("a new host isn't ready") { states(of: [new]).allSatisfy { $0 == .connected } }
      try stop([old])
    }
  }

  private func startWithoutDNS() throws(Violation) {
    isDNSDown = true
    try checkIsland([addHost(memberCount: 1 + random.index(2))], is: .searching)
    isDNSDown = false
  }

  private func replaceDead(_ dead: [SimulatedHost], survivors: [SimulatedHost]) throws(Violation) {
    for node in dead.flatMap(\.nodes) { crash(node) }
    try checkIsland(survivors, is: .minority)
    for host in dead { addHost(memberCount: host.nodes.count) }
    guard settings != .minorityWait else { return }
    report.recoveries += 1
    simulation.mutate(survivors[0].nodes[0]) { $0.abandonMissingVoters(now: $1) }
  }

  /// Kills processes or their hosts, and starts them again; the cluster must recover by itself.
  private func restart(_ group: [SimulatedHost]) throws(Violation) {
    let kind: CrashKind = random.chance(1, outOf: 2) ? .process : .host
    for node in group.flatMap(\.nodes) { crash(node, kind) }
    for host in group { host.listing = .zero..<Instant.never }
    try run(for: .milliseconds([100, 5_000, 100_000][random.index(3)]))
    for host in group {
      reboot(host)
      try run(for: .milliseconds(random.index(1_000)))
    }
  }

  /// Reboots a host whose network comes up late; it must not found a second cluster.
  private func rebootCutOff(_ host: SimulatedHost) throws(Violation) {
    guard hosts.count > 2 else { return }
    // DNS lists all hosts by then.
    try run(for: .seconds(10))
    for node in host.nodes { crash(node) }
    simulation.isolate(host.nodes)
    reboot(host)
    try checkIsland([host], is: .searching)
    simulation.healAll()
  }

  private func cut(_ few: [SimulatedHost], from most: [SimulatedHost]) throws(Violation) {
    report.splits += 1
    simulation.isolate(few.flatMap(\.nodes))
    // One side has most of the voters, but the other may have most of those that they replace.
    // A change can begin until the next round, in which a node first misses the others.
    let (wasChanging, round): (Bool, Duration) = (isRosterChanging, .milliseconds(500))
    try run(for: round)
    let isChanging = wasChanging || isRosterChanging
    try checkIsland(few, is: .minority, after: Self.stopLimit - round)
    try wait("no side has a leader") { isChanging || !leaders.isEmpty }
    simulation.healAll()
  }

  private var isRosterChanging: Bool {
    hosts.flatMap(\.nodes).contains {
      simulation.read($0) { engine, _ in engine.roster?.sets.count ?? 0 } > 1
    }
  }

  private func stop(_ group: [SimulatedHost]) throws(Violation) {
    for node in group.flatMap(\.nodes) {
      if let worker = workers.first(where: { $0.node == node }) {
        worker.changeRole { try $0.beginLeaving(now: $1) }
      } else {
        leave(node)
      }
    }
    try wait("a host doesn't stop") { !group.contains(where: \.isRunning) }
  }

  private func checkIsland(
    _ island: [SimulatedHost],
    is state: Connectivity,
    after delay: Duration = stopLimit
  ) throws(Violation) {
    let nodes = island.flatMap(\.nodes)
    // The second look can come after the minority wait, and after the lost members have expired.
    for time in [delay, .seconds(random.index(60))] {
      try run(for: time)
      if settings == .minorityWait {
        try wait("the island \(nodes) has no leader") { nodes.count(where: leaders.contains) == 1 }
      } else if settings == .stopsInMinority, states(of: island).contains(where: { $0 != state }) {
        throw violation(.stop, "the island \(nodes) is \(states(of: island).map(\.rawValue))")
      }
    }
  }

  private func settle(_ group: [SimulatedHost], after event: String) throws(Violation) {
    let nodes = group.flatMap(\.nodes)
    try wait("the nodes \(nodes) don't agree after \(event)") {
      nodes.count(where: leaders.contains) == 1 && states(of: group).allSatisfy { $0 == .connected }
        && nodes.allSatisfy {
          simulation.read($0) { engine, _ in engine.liveMemberCount } == nodes.count
        }
    }
    try run(for: .seconds(5))
  }

  private func states(of group: [SimulatedHost]) -> [Connectivity] {
    group.flatMap(\.nodes).map { simulation.read($0) { $0.connectivity(now: $1) } }
  }

  private func wait(_ failure: String, until isDone: () -> Bool) throws(Violation) {
    let deadline = simulation.now + Self.settlingLimit
    while !isDone() {
      guard simulation.now < deadline else { throw violation(.progress, failure) }
      try run(for: .milliseconds(500))
    }
  }
}
