import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

@Suite(.computing) struct CheckupTests {
  private func formed(
    _ count: Int = 5,
    seed: UInt64 = 1,
    _ change: (Int, inout GossipConfiguration) -> Void = { _, _ in }
  ) throws -> Simulation {
    let simulation = Simulation(seed: seed, checking: .limits)
    for node in 0..<count {
      var configuration = GossipConfiguration()
      change(node, &configuration)
      _ = simulation.add(name: "n\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(4))
    return simulation
  }

  /// Runs a checkup, and returns the kind and the members of each finding.
  private func findings(_ simulation: Simulation, at node: Int = 0) throws -> [String] {
    let number = simulation.mutate(node) { $0.beginCheckup(now: $1) }
    try simulation.run(for: .milliseconds(4_500))
    #expect(!simulation.engine(at: node).isRunning(checkup: number))
    let diagnosis = simulation.read(node) { $0.diagnosis(now: $1) }
    return try #require(diagnosis).findings.map {
      (["\($0.problem.kind)"] + $0.members).joined(separator: " ")
    }
  }

  @Test(arguments: [
    (BlockedPath.inboundTCP, "tcp"), (.outboundTCP, "tcp"), (.allTCP, "tcp"), (.inboundUDP, "udp"),
    (.outboundUDP, "udp"), (.largePackets, "mtu"),
  ])
  func `a blocked path is blamed on its host, whoever asks`(path: BlockedPath, kind: String) throws
  {
    for seed in 1...Scale.pick(1, full: 20) {
      let simulation = try formed(3 + seed % 9, seed: UInt64(seed))
      path.apply(to: 2, in: simulation)
      for node in [0, 2] {
        #expect(try findings(simulation, at: node) == ["\(kind) n2"], "\(seed)")
      }
      simulation.setLinks(of: 2, nil)
      #expect(try findings(simulation) == [])
    }
  }

  @Test(arguments: [4, 5, 8, 11]) func `the only open host isn't blamed for the closed ones`(
    count: Int
  )
    throws
  {
    let simulation = try formed(count)
    for node in 1..<count { BlockedPath.inboundTCP.apply(to: node, in: simulation) }
    #expect(try Set(findings(simulation)) == Set((1..<count).map { "tcp n\($0)" }))
  }

  @Test(arguments: [true, false], [4, 5, 8])
  func `one host without UDP and one without TCP each get their own cause`(
    isInbound: Bool,
    count: Int
  ) throws {
    let simulation = try formed(count)
    for node in 0..<count {
      for other in 0..<count where other != node {
        var rule = LinkRule(dropsStreams: (isInbound ? other : node) == 3)
        if other == 2 { rule.datagramSizeLimit = 0 }
        simulation.setLink(from: node, to: other, rule)
      }
    }
    #expect(try findings(simulation).sorted() == ["tcp n3", "udp n2"])
  }

  private func suspicions(_ simulation: Simulation, at node: Int) -> [String] {
    simulation.engine(at: node).suspectedProblems.map { "\($0.kind) \($0.subject)" }
  }

  @Test func `both sides of a lasting split remember who is missing`() throws {
    let simulation = try formed()
    _ = simulation.isolate([3, 4])
    for seconds in [30, 300] {
      try simulation.run(for: .seconds(seconds))
      #expect(suspicions(simulation, at: 3) == ["down n0"] && suspicions(simulation, at: 1) == [])
    }
    #expect(simulation.engine(at: 1).missingNames == ["n3", "n4"])
    let problems = simulation.engine(at: 4).suspectedProblems
    simulation.mutate(4) { engine, _ in engine.supply(problems) }
    #expect(try findings(simulation, at: 3) == ["down n0"])
    simulation.healAll()
    try simulation.run(for: .seconds(40))
    #expect(suspicions(simulation, at: 3) == [] && simulation.engine(at: 1).missingNames == [])
  }

  @Test func `a newcomer's checkup names those whom others miss`() throws {
    let simulation = try formed()
    simulation.isolate([4])
    try simulation.run(for: .seconds(80))
    let newcomer = simulation.add(name: "new", configuration: GossipConfiguration())
    simulation.isolate([4])
    simulation.join(newcomer, to: 0)
    try simulation.run(for: .seconds(3))
    simulation.mutate(0) { engine, _ in engine.supply([]) }
    #expect(try findings(simulation, at: newcomer) == [])
    let engine = simulation.engine(at: newcomer)
    #expect(engine.missingNames.isEmpty && engine.reportedMissingNames == ["n4"])
  }

  @Test func `a seed that has left, or a worker that was killed, isn't missed`() throws {
    let simulation = try formed()
    simulation.leave(0)
    simulation.crash(4, .process)
    try simulation.run(for: .seconds(100))
    #expect(suspicions(simulation, at: 1) == [] && simulation.engine(at: 1).missingNames == [])
  }

  @Test(arguments: [(3, false, true), (2, false, false), (5, true, false)])
  func `three crashes are a loop, until the member stays up`(count: Int, leaves: Bool, isLoop: Bool)
    throws
  {
    let simulation = try formed()
    for round in 1...count {
      if leaves { simulation.leave(4) }
      try simulation.run(for: .seconds(2))
      simulation.crash(4, round == 2 ? .host : .process)
      simulation.restart(4, generation: 1_000_000 * UInt64(round))
      simulation.join(4, to: 0)
      try simulation.run(for: .seconds(10))
    }
    #expect(suspicions(simulation, at: 0) == (isLoop ? ["restarts n4"] : []))
    try simulation.run(for: .seconds(360))
    #expect(suspicions(simulation, at: 0) == [])
  }

  @Test func `a member that is cut off again and again hasn't crashed`() throws {
    let simulation = try formed()
    for _ in 0..<4 {
      simulation.healAll()
      try simulation.run(for: .seconds(30))
      _ = simulation.isolate([4])
      try simulation.run(for: .seconds(15))
    }
    #expect(!suspicions(simulation, at: 0).contains("restarts n4"))
  }

  @Test func `closed TCP and a small MTU on one host are two findings`() throws {
    let simulation = try formed()
    let rule = LinkRule(datagramSizeLimit: 1_000, dropsStreams: true)
    for node in 0..<4 { simulation.setLink(from: node, to: 4, rule) }
    #expect(try findings(simulation).sorted() == ["mtu n4", "tcp n4"])
  }

  @Test func `distance and a little loss are no problem`() throws {
    for seed in 1...Scale.pick(3, full: 200) {
      let simulation = try formed(1 + 3 * seed % 20, seed: UInt64(seed))
      simulation.conditions.loss = .percent(1)
      simulation.conditions.latency = .fixed(.milliseconds(37 * seed % 120))
      #expect(try findings(simulation) == [], "\(seed)")
    }
  }

  @Test(arguments: [450, 480, 500, 600, 700, 850, 900] as [Int])
  func `a path too long for a stream's answer counts as blocked only if it is`(delay: Int) throws {
    let simulation = try formed(3)
    simulation.conditions.latency = .fixed(.milliseconds(delay))
    try simulation.run(for: .seconds(20))
    #expect(try findings(simulation) == [])
    BlockedPath.inboundTCP.apply(to: 2, in: simulation)
    #expect(try findings(simulation) == ["tcp n2"])
  }

  @Test func `a lossy host is found, and suspected without a checkup until it is mended`() throws {
    let simulation = try formed()
    func suspects() -> Set<String> {
      Set((0..<4).flatMap { simulation.engine(at: $0).suspectedProblems.map(\.subject) })
    }
    for node in 0..<4 { simulation.setLink(from: 4, to: node, LinkRule(loss: .percent(60))) }
    #expect(try findings(simulation) == ["loss n4"])
    try simulation.run(for: .seconds(40))
    #expect(suspects() == ["n4"])
    simulation.setLinks(of: 4, nil)
    try simulation.run(for: .seconds(40))
    #expect(suspects() == [])
  }

  @Test func `a fault of all paths, of a link between zones, or of one pair is one finding`() throws
  {
    let simulation = try formed(6) { $1.zone = "zone-\($0 / 2)" }
    let rule = LinkRule(dropsStreams: true)
    simulation.setLink(between: 0, and: 2, rule)
    #expect(try findings(simulation) == ["tcp n0 n2"])
    for (first, second) in [(0, 3), (1, 2), (1, 3)] {
      simulation.setLink(between: first, and: second, rule)
    }
    #expect(try findings(simulation) == ["tcp n0 n1 n2 n3"])
    simulation.setLinks(among: Array(0..<6), rule)
    #expect(try findings(simulation) == ["tcp n0 n1 n2 n3 n4 n5"])
  }

  @Test func `unusual settings and a crash are found together`() throws {
    let simulation = try formed(6) {
      $1.zone = [1: nil, 2: "EU_1"][$0] ?? "eu-1"
      if $0 == 3 { $1.interval = .seconds(1) }
    }
    simulation.crash(5, .process)
    #expect(try findings(simulation) == ["interval n3", "zone n1", "zone n2", "down n5"])
    #expect(Set(simulation.engine(at: 0).suspectedProblems.map(\.subject)) == ["n1", "n2"])
  }

  @Test func `a node that is cut off names itself, also after it has forgotten the others`() throws
  {
    let simulation = try formed(4)
    _ = simulation.isolate([3])
    for seconds in [30, 90] {
      try simulation.run(for: .seconds(seconds))
      #expect(try findings(simulation, at: 3) == ["alone n3"])
    }
    #expect((0..<4).filter { simulation.engine(at: $0).hasLostItsCluster } == [3])
  }

  @Test func `a survivor is blamed only for members whose processes it hasn't seen end`() throws {
    for (kind, expected) in [(CrashKind.process, ["down n1 n2"]), (.host, ["alone n0"])] {
      let simulation = try formed(3)
      for node in [1, 2] { simulation.crash(node, kind) }
      try simulation.run(for: .seconds(10))
      #expect(try findings(simulation) == expected)
    }
    let simulation = try formed(4)
    simulation.crash(3, .process)
    try simulation.run(for: .seconds(1))
    _ = simulation.isolate([0])
    try simulation.run(for: .seconds(30))
    #expect(try findings(simulation) == ["down n3", "alone n0"])
  }

  @Test func `the end of a process isn't taken for a symptom`() throws {
    let simulation = try formed(3)
    let address = simulation.engine(at: 2).localEndpoint
    let problems = [
      Problem(.refused, address.address, cause: "it had another key"),
      Problem(.dial, "\(address)", cause: "nothing listens"),
    ]
    simulation.crash(2, .process)
    simulation.mutate(1) { engine, _ in engine.supply(problems) }
    #expect(try findings(simulation) == ["down n2", "refused n2"])
  }

  @Test(arguments: [(BlockedPath.inboundUDP, "udp"), (.allTCP, "tcp"), (.largePackets, "mtu")])
  func `an earlier stall hides no blocked path`(path: BlockedPath, kind: String) throws {
    let simulation = try formed(3)
    path.apply(to: 2, in: simulation)
    simulation.mutate(2) { engine, _ in engine.supply([Problem(.stalls, cause: "it has stalled")]) }
    #expect(try findings(simulation) == ["\(kind) n2", "stalls n2"])
  }

  @Test func `a refusal from the host of a member that answers has two explanations`() throws {
    let simulation = try formed(3)
    let host = simulation.engine(at: 2).localEndpoint.address
    let problem = Problem(.refused, host, cause: "it had another key")
    simulation.mutate(1) { engine, _ in engine.supply([problem]) }
    #expect(try findings(simulation) == ["refused \(host)"])
    let cause = simulation.read(0) { $0.diagnosis(now: $1) }?.findings.first?.problem.cause
    #expect(cause == "it had another key (a process beside n2, or n2 before a recent cure)")
  }

  @Test func `equal problems are merged, and a long report is cut and counted`() throws {
    let simulation = try formed(3)
    let text = String(repeating: "\u{E9}", count: 1_000)
    let problems = (0..<100).map { Problem(.init(rawValue: "k\($0 / 10)"), "\($0)", cause: text) }
    for node in [1, 2] { simulation.mutate(node) { engine, _ in engine.supply(problems) } }
    #expect(
      try findings(simulation) == Array(repeating: "k0 n1 n2", count: 8) + ["k1 n1 n2", "k1 n1 n2"]
    )
    #expect(simulation.read(0) { $0.diagnosis(now: $1) }?.entries[1].report?.omittedCount == 90)
  }

  @Test func `a member is asked for its release only until it has answered, or three times`() throws
  {
    let simulation = try formed(3)
    BlockedPath.inboundUDP.apply(to: 2, in: simulation)
    for _ in 0..<6 {
      _ = simulation.mutate(0) { $0.askForReleases(now: $1) }
      try simulation.run(for: .seconds(1))
    }
    let engine = simulation.engine(at: 0)
    #expect(
      simulation.members(of: 0).map { engine.release(of: $0.id) } == [
        Release.version, Release.version, nil,
      ]
    )
    #expect(engine.metrics.requestsOut == 4)
  }
}
