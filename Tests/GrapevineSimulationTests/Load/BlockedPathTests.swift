import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import TestSupport
import Testing

/// Tests paths that let only packets or only streams through, or neither for large changes.
@Suite(.computing) struct BlockedPathTests {
  private func formed(_ change: (inout GossipConfiguration) -> Void = { _ in }) throws -> Simulation
  {
    var configuration = GossipConfiguration()
    change(&configuration)
    let simulation = Simulation.cluster(3, seed: 1, configuration: configuration)
    try simulation.run(for: .seconds(3))
    return simulation
  }

  private func large(_ size: Int, _ byte: UInt8 = 1) -> [Change] {
    [.set(key: "large", value: Array(repeating: byte, count: size)), .set("small", to: byte)]
  }

  private func stalls(at node: Int, _ simulation: Simulation) -> [ReplicaStall.Reason] {
    simulation.read(node) { $0.report(now: $1).stalls.map(\.reason) }
  }

  private func details(at node: Int, _ simulation: Simulation) -> [Detail] {
    simulation.events(of: node).compactMap {
      if case .detail(let detail) = $0.event { detail } else { nil }
    }
  }

  @Test(arguments: BlockedPath.allCases)
  func `a large value and the write after it arrive in both directions`(path: BlockedPath) throws {
    let simulation = try formed()
    path.apply(to: 2, in: simulation)
    for node in [0, 2] { try simulation.update(node, large(100_000)) }
    try simulation.requireConvergence(within: .seconds(8))
    #expect(simulation.sum(\.packetBytesOut) + simulation.sum(\.streamBytesOut) < 800_000)
  }

  @Test(arguments: [BlockedPath.inboundUDP, .outboundUDP])
  func `a distant member without packets stays in the cluster`(path: BlockedPath) throws {
    let simulation = try formed()
    simulation.conditions.latency = .fixed(.milliseconds(200))
    path.apply(to: 2, in: simulation)
    try simulation.run(for: .seconds(90))
    for node in [0, 2] { try simulation.set(node, "key", "value") }
    try simulation.requireConvergence(within: .seconds(20))
  }

  @Test func `a node without TCP has its seed's state soon, and leaves soon`() throws {
    let simulation = try formed()
    try simulation.update(0, large(100_000))
    simulation.add(name: "new", configuration: GossipConfiguration())
    for path in [BlockedPath.inboundTCP, .outboundTCP] { path.apply(to: 3, in: simulation) }
    simulation.start(3, seeds: ["\(simulation.endpoint(of: 0))"])
    let end = try simulation.run(deadline: simulation.now + .seconds(5)) { _, _ in
      simulation.engine(at: 3).isInFirstContact
    }
    #expect(end != nil && simulation.member(named: "node-0", at: 3)?.entries.count == 2)
    try simulation.run(for: .seconds(1))
    #expect(simulation.engine(at: 3).searchObstacle == nil)
    simulation.leave(3)
    try simulation.run(for: .seconds(1))
    let counts = simulation.events(of: 3).compactMap {
      if case .leaveFinished(_, let acknowledged) = $0.event { acknowledged.count } else { nil }
    }
    #expect(counts == [3] && simulation.member(named: "new", at: 0)?.hasLeft == true)
  }

  @Test func `a call to join succeeds without TCP`() throws {
    let simulation = try formed()
    simulation.add(name: "new", configuration: GossipConfiguration())
    for path in [BlockedPath.inboundTCP, .outboundTCP] { path.apply(to: 3, in: simulation) }
    let address = "\(simulation.endpoint(of: 0))"
    simulation.mutate(3) { _ = $0.beginJoinCall([address], .once, timeout: .seconds(10), now: $1) }
    try simulation.run(for: .seconds(3))
    let results = simulation.events(of: 3).compactMap {
      if case .joining(.finish(let result, _)) = $0.event { result } else { nil }
    }
    #expect(results == [.connected(["node-0"], [])])
  }

  @Test func `two newcomers that list each other both wait for the state`() throws {
    let simulation = try formed()
    for key in 0..<30 { try simulation.set(0, "\(key)", String(repeating: "x", count: 10_000)) }
    try simulation.requireConvergence(within: .seconds(5))
    for name in ["a", "b"] { simulation.add(name: name, configuration: GossipConfiguration()) }
    simulation.setBandwidth(0, bytesPerSecond: 200_000)
    let seeds = [0, 3, 4].map { "\(simulation.endpoint(of: $0))" }
    for node in [3, 4] { simulation.start(node, seeds: seeds) }
    var counts: [Int: Int] = [:]
    _ = try simulation.run(deadline: simulation.now + .seconds(20)) { _, _ in
      for node in [3, 4] where counts[node] == nil && !simulation.engine(at: node).isInFirstContact
      {
        counts[node] = simulation.member(named: "node-0", at: node)?.entries.count ?? 0
      }
      return counts.count < 2
    }
    #expect(counts == [3: 30, 4: 30])
  }

  @Test(arguments: 1...3)
  func `a chain of newcomers waits until the first has reached the cluster`(length: Int) throws {
    let simulation = try formed()
    for key in 0..<30 { try simulation.set(0, "\(key)", String(repeating: "x", count: 10_000)) }
    try simulation.requireConvergence(within: .seconds(5))
    simulation.pause(0)
    let chain = (0...length).map { simulation.add(name: "new-\($0)") }
    for (node, seed) in zip(chain, [0] + chain) {
      simulation.start(node, seeds: ["\(simulation.endpoint(of: seed))"])
    }
    try simulation.run(for: .seconds(1))
    #expect(chain.allSatisfy { simulation.engine(at: $0).isInFirstContact })
    simulation.resume(0)
    var counts: [Int: Int] = [:]
    _ = try simulation.run(deadline: simulation.now + .seconds(3)) { _, _ in
      for node in chain where counts[node] == nil && !simulation.engine(at: node).isInFirstContact {
        counts[node] = simulation.member(named: "node-0", at: node)?.entries.count ?? 0
      }
      return counts.count < chain.count
    }
    #expect(chain.map { counts[$0] } == chain.map { _ in 30 })
  }

  @Test(.slow) func `refused state is downloaded once, and arrives when it fits`() throws {
    let simulation = try formed { $0.remoteStateLimit = 1 << 20 }
    for key in 0..<500 { try simulation.set(0, "\(key)", String(repeating: "x", count: 10_000)) }
    func sentSize() -> Int { simulation.sum(\.packetBytesOut) + simulation.sum(\.streamBytesOut) }
    try simulation.run(for: .seconds(10))
    let before = sentSize()
    try simulation.run(for: .seconds(70))
    #expect(sentSize() - before < 3_000_000)
    for key in 10..<500 { try simulation.delete(0, "\(key)") }
    try simulation.requireConvergence(within: .seconds(90))
  }

  /// Blocks a member's `paths`, and returns the node of each report that it is down.
  private func downs(
    blocking paths: [BlockedPath],
    delay: Int,
    in simulation: Simulation,
    seconds: Int = 60
  ) throws -> [Int] {
    var reporters: [Int] = []
    simulation.checksFalsePositives = false
    simulation.eventHandler = {
      if case .member(.down(let id)) = $0.event, id.name == "node-2" { reporters.append($0.node) }
    }
    simulation.conditions.latency = .fixed(.milliseconds(delay))
    for path in paths { path.apply(to: 2, in: simulation) }
    try simulation.run(for: .seconds(seconds))
    return reporters.sorted()
  }

  @Test(
    .slow,
    arguments: [[BlockedPath.outboundUDP], [.inboundUDP, .outboundUDP]],
    [130, 300, 380, 750]
  )
  func `a distant member without packets is down only until its distance is known`(
    paths: [BlockedPath],
    delay: Int
  ) throws {
    let simulation = try formed()
    #expect(
      try downs(blocking: paths, delay: delay, in: simulation) == (delay < 250 ? [] : [0, 1])
    )
    for node in [0, 2] { try simulation.set(node, "key", "value") }
    try simulation.requireConvergence(within: .seconds(30))
  }

  @Test func `a distant member without packets stays up in a larger cluster`() throws {
    let simulation = Simulation.cluster(8, seed: 1)
    try simulation.run(for: .seconds(3))
    #expect(try downs(blocking: [.outboundUDP], delay: 200, in: simulation, seconds: 150) == [])
  }

  @Test func `a member without packets comes back although it may open only one stream`() throws {
    var configuration = GossipConfiguration()
    configuration.outboundStreamLimit = 1
    let simulation = Simulation.cluster(7, seed: 1, configuration: configuration)
    simulation.checksFalsePositives = false
    try simulation.run(for: .seconds(5))
    simulation.conditions.latency = .fixed(.milliseconds(100))
    BlockedPath.outboundUDP.apply(to: 6, in: simulation)
    simulation.pause(6)
    try simulation.run(for: .seconds(10))
    simulation.resume(6)
    try simulation.run(for: .seconds(30))
    let wasMute = simulation.events(of: 6).contains {
      if case .mute(true) = $0.event { true } else { false }
    }
    #expect(!wasMute)
    try simulation.requireConvergence(within: .seconds(20))
  }

  @Test(.slow, arguments: [500, 2_000])
  func `a large value arrives without streams although it keeps changing`(period: Int) throws {
    let simulation = try formed()
    simulation.conditions.latency = .fixed(.milliseconds(40))
    BlockedPath.inboundTCP.apply(to: 2, in: simulation)
    BlockedPath.outboundTCP.apply(to: 2, in: simulation)
    var seen: Set<UInt8?> = [nil]
    for step in 0..<30_000 / period {
      try simulation.update(
        0,
        [large(100 * period + 50_000, UInt8(step))[0], .set("\(step)", to: 1)]
      )
      try simulation.run(for: .milliseconds(period))
      seen.insert(simulation.member(named: "node-0", at: 2)?["large"]?.first)
    }
    #expect(seen.count > 3)
  }

  @Test(arguments: [10, 300_000]) func `a snapshot arrives without streams`(size: Int) throws {
    let simulation = try formed { ($0.compactThreshold, $0.tombstoneAge) = (1, .seconds(1)) }
    try simulation.update(0, [.set("gone", to: ""), .set("kept", to: "")])
    try simulation.requireConvergence(within: .seconds(1))
    BlockedPath.allTCP.apply(to: 2, in: simulation)
    simulation.isolate([2])
    try simulation.update(0, [.delete(key: "gone")] + large(size))
    try simulation.run(for: .seconds(5))
    simulation.healAll()
    try simulation.requireConvergence(within: .seconds(10))
    #expect(simulation.engine(at: 2).metrics.snapshotsIn == 1)
  }

  /// In one of the two cases, the writer sends heartbeats to the reader, but gets none from it.
  @Test(arguments: [1, 2])
  func `a large value arrives without streams or pushes although only its writer holds it`(
    reader: Int
  ) throws {
    for seed in 1...Scale.pick(3, full: 50) {
      let simulation = Simulation(seed: UInt64(seed), checking: .limits)
      for node in 0..<3 {
        var configuration = GossipConfiguration()
        (configuration.push, configuration.observerCount) = (.off, 1)
        if node == 3 - reader { configuration.remoteStateLimit = 1 }
        simulation.add(name: "node-\(node)", configuration: configuration)
        if node > 0 { simulation.join(node, to: 0) }
      }
      try simulation.run(for: .seconds(3))
      BlockedPath.allTCP.apply(to: reader, in: simulation)
      try simulation.update(0, large(100_000))
      try simulation.run(for: .seconds(4))
      #expect(simulation.member(named: "node-0", at: reader)?["small"] != nil, "\(seed)")
    }
  }

  @Test func `two halves merge although each answer between them is too large`() throws {
    let simulation = Simulation(seed: 1, checking: .limits)
    for node in 0..<6 { simulation.add(name: "host-\(node)") }
    for node in 1..<6 { simulation.join(node, to: 0) }
    for link in 0..<9 {
      simulation.setLink(between: link / 3, and: 3 + link % 3, LinkRule(datagramSizeLimit: 972))
    }
    try simulation.run(for: .seconds(5))
    let partition = simulation.partition([0, 1, 2], from: [3, 4, 5])
    try simulation.run(for: .seconds(15))
    let value = String(repeating: "x", count: 100)
    for node in 0..<6 {
      try simulation.update(node, (0..<40).map { .set("split-\($0)", to: value) })
    }
    try simulation.run(for: .seconds(1))
    simulation.heal(partition)
    try simulation.requireConvergence(within: .seconds(20))
  }

  @Test(arguments: [10, 90])
  func `a partition heals on a path that drops large packets`(seconds: Int) throws {
    let simulation = try formed()
    BlockedPath.largePackets.apply(to: 2, in: simulation)
    simulation.isolate([2])
    try simulation.run(for: .seconds(seconds))
    let value = String(repeating: "x", count: 100)
    for node in 0..<3 { try simulation.update(node, (0..<35).map { .set("\($0)", to: value) }) }
    simulation.healAll()
    try simulation.requireConvergence(within: .seconds(20))
  }

  @Test(.slow) func `parcels survive losses, and a writer that keeps overwriting`() throws {
    let simulation = try formed()
    simulation.conditions.loss = .percent(10)
    BlockedPath.allTCP.apply(to: 0, in: simulation)
    for byte in UInt8(1)...20 {
      try simulation.update(0, large(300_000, byte))
      try simulation.run(for: .milliseconds(500))
    }
    #expect(simulation.engine(at: 2).metrics.entriesIn >= 4)
    try simulation.requireConvergence(within: .seconds(20))
  }

  @Test func `a node reports once that it is behind, until it has caught up`() throws {
    let simulation = try formed()
    simulation.setLinks(of: 2, LinkRule(datagramSizeLimit: 1_150, rejectsStreams: true))
    try simulation.update(0, large(5_000))
    try simulation.run(for: .seconds(9))
    #expect(stalls(at: 2, simulation).isEmpty)
    try simulation.run(for: .seconds(30))
    #expect(stalls(at: 2, simulation) == [.packets] && stalls(at: 1, simulation).isEmpty)
    let details = details(at: 2, simulation)
    #expect(details.count { if case .behind = $0 { true } else { false } } == 1)
    // This one repeats every 20 s, which keeps its problem listed.
    #expect(details.count { if case .losesLargePackets = $0 { true } else { false } } == 2)
    simulation.setLinks(of: 2, nil)
    try simulation.requireConvergence(within: .seconds(5))
    #expect(stalls(at: 2, simulation).isEmpty)
  }

  @Test(arguments: [true, false], [0, 2])
  func `a node reports that it is behind if only small segments get through`(
    isInbound: Bool,
    writer: Int
  ) throws {
    let simulation = try formed()
    simulation.setLinks(of: 2, LinkRule(datagramSizeLimit: 0, dropsFullSegments: true))
    for node in 0..<2 {
      let rule = LinkRule(dropsFullSegments: true)
      simulation.setLink(from: isInbound ? 2 : node, to: isInbound ? node : 2, rule)
    }
    try simulation.update(writer, large(100_000))
    try simulation.run(for: .seconds(25))
    #expect(stalls(at: 2 - writer, simulation) == [.packets])
    simulation.setLinks(of: 2, nil)
    try simulation.requireConvergence(within: .seconds(5))
    #expect(stalls(at: 2 - writer, simulation).isEmpty)
  }

  @Test(.slow) func `a slow download is no reason for a warning`() throws {
    let simulation = try formed()
    simulation.conditions.lineQueueLimit = 10_000
    simulation.setBandwidth(2, bytesPerSecond: 60_000)
    for node in 0..<2 { try simulation.update(node, large(700_000)) }
    try simulation.requireConvergence(within: .seconds(60))
    #expect(!details(at: 2, simulation).contains { if case .behind = $0 { true } else { false } })
  }

  /// Some of these readers are not among the writer's three observers.
  @Test(.slow, arguments: 1...5)
  func `a reader gets a state that all others refuse from a member without UDP`(reader: Int) throws
  {
    let simulation = Simulation(seed: 1, checking: .limits)
    for node in 0..<7 {
      var configuration = GossipConfiguration()
      if node != reader { configuration.remoteStateLimit = 500 }
      simulation.add(name: "n\(node)", configuration: configuration)
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(10))
    BlockedPath.outboundUDP.apply(to: 0, in: simulation)
    try simulation.run(for: .seconds(10))
    try simulation.update(0, large(600))
    try simulation.run(for: .seconds(300))
    #expect(simulation.engine(at: reader).entry("large", of: "n0")?.value.count == 600)
  }

  @Test func `parcels don't repeat what a limit refuses`() throws {
    let simulation = try formed { $0.remoteStateLimit = 50_000 }
    BlockedPath.allTCP.apply(to: 0, in: simulation)
    try simulation.update(0, large(100_000))
    try simulation.run(for: .seconds(40))
    #expect(stalls(at: 2, simulation) == [.limit])
    #expect(simulation.traffic(of: 2).packetBytesIn < 100_000)
  }
}
