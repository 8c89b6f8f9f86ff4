import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// Fast detection of a process that exits on a running host, and faults that resemble an exit.
@Suite(.computing) struct ExitTests {
  private static func settled(
    _ count: Int,
    _ change: (inout GossipConfiguration) -> Void = { _ in },
    before: (Simulation) -> Void = { _ in }
  ) throws -> Simulation {
    var configuration = GossipConfiguration()
    change(&configuration)
    let simulation = Simulation.cluster(count, seed: 7, configuration: configuration)
    before(simulation)
    try simulation.run(for: .seconds(4))
    return simulation
  }

  /// For each running node, the detection method of each of its down events.
  private static func detections(_ simulation: Simulation) -> [[Detection]] {
    simulation.liveNodes.map { node in
      simulation.events(of: node).compactMap {
        if case .detail(.down(_, let detection)) = $0.event { detection } else { nil }
      }
    }
  }

  @Test(arguments: [(2, 3), (3, 3), (12, 3), (6, 1)])
  func `all members detect a killed process within 10 ms`(count: Int, observerCount: Int) throws {
    let simulation = try Self.settled(count) { $0.observerCount = observerCount }
    simulation.crash(1, .process)
    try simulation.run(for: .milliseconds(10))
    #expect(Self.detections(simulation).allSatisfy { $0 == [.exit] })
  }

  @Test(arguments: [(6, 3), (16, 3), (20, 5)])
  func `processes that are killed together are known within 20 ms`(count: Int, killed: Int) throws {
    let simulation = try Self.settled(count)
    for node in 0..<killed { simulation.crash(node, .process) }
    try simulation.run(for: .milliseconds(20))
    #expect(Self.detections(simulation).allSatisfy { $0 == Array(repeating: .exit, count: killed) })
  }

  @Test func `only its observers check a killed process`() throws {
    let simulation = try Self.settled(32)
    let before = simulation.nodeIndices.map(simulation.traffic(of:))
    simulation.crash(1, .process)
    try simulation.run(for: .milliseconds(10))
    #expect(Self.detections(simulation).allSatisfy { $0 == [.exit] })
    let nodes = simulation.liveNodes
    #expect(nodes.count { simulation.traffic(of: $0).streamsOut > before[$0].streamsOut } == 3)
    try simulation.run(for: .milliseconds(100))
    let packets = nodes.map { simulation.traffic(of: $0).packetsOut - before[$0].packetsOut }
    #expect(packets.reduce(0, +) <= 6 * 32)
  }

  @Test func `the others check a killed process if its observers get no answer`() throws {
    let (rehearsal, simulation) = try (Self.settled(8), Self.settled(8))
    for each in [rehearsal, simulation] { each.crash(1, .process) }
    try rehearsal.run(for: .milliseconds(10))
    let observers = rehearsal.liveNodes.filter {
      rehearsal.traffic(of: $0).streamsOut > simulation.traffic(of: $0).streamsOut
    }
    for node in observers {
      simulation.setLink(between: node, and: 1, LinkRule(latency: .fixed(.seconds(1))))
    }
    try simulation.run(for: .milliseconds(50))
    #expect(observers.count == 3 && Self.detections(simulation).count { $0 == [.exit] } == 4)
  }

  @Test func `the last survivor detects exits without a second observer`() throws {
    let simulation = try Self.settled(3)
    simulation.crash(1, .process)
    simulation.crash(2, .process)
    try simulation.run(for: .milliseconds(10))
    #expect(Self.detections(simulation) == [[.exit, .exit]])
  }

  @Test func `a lock moves right after its holder is killed`() throws {
    let simulation = try Self.settled(5)
    let lock = LockID(prefix: "test", key: "key")
    for node in [1, 2] {
      simulation.mutate(node) { engine, now in engine.claimInTestRing(lock, now: now) }
      try simulation.run(for: .seconds(1))
    }
    try #require(simulation.holders(of: lock) == [1])
    simulation.crash(1, .process)
    try simulation.run(for: .milliseconds(20))
    #expect(simulation.holders(of: lock) == [2])
  }

  enum Hindrance: CaseIterable {
    case deadHost, proxy, switchedOff
  }

  @Test(arguments: Hindrance.allCases)
  func `a crash is detected by timeout when fast detection is unavailable`(hindrance: Hindrance)
    throws
  {
    let simulation = try Self.settled(5) {
      $0.fastDetection = hindrance != .switchedOff
    } before: {
      if hindrance == .proxy { $0.restartProxy(of: 1) }
    }
    simulation.crash(1, hindrance == .deadHost ? .host : .process)
    try simulation.run(for: .seconds(1))
    #expect(Self.detections(simulation).allSatisfy { $0.isEmpty })
    try simulation.run(for: .seconds(5))
    #expect(Self.detections(simulation).allSatisfy { $0 == [.silence] || $0 == [.report] })
  }

  @Test func `reset and refused connections raise no suspicion, and observers reconnect`() throws {
    let simulation = try Self.settled(4)
    simulation.setLinks(of: 1, LinkRule(rejectsStreams: true))
    simulation.resetStreams(of: 1)
    try simulation.run(for: .seconds(5))
    #expect(simulation.engine(at: 1).livenessCounts == (0, 0))
    #expect(simulation.sum(\.accusationsOut) == 0)
    simulation.setLinks(of: 1, nil)
    try simulation.run(for: .seconds(10))
    #expect(simulation.engine(at: 1).livenessCounts == (3, 3))
  }

  @Test func `observers reconnect after resets during the handshake`() throws {
    let simulation = try Self.settled(4)
    for _ in 0..<1_000 {
      simulation.resetStreams(of: 1)
      try simulation.run(for: .milliseconds(3))
    }
    try simulation.run(for: .seconds(10))
    #expect(simulation.engine(at: 1).livenessCounts == (3, 3))
  }

  @Test func `an observer opens no liveness connection while its dials are slow`() throws {
    let simulation = try Self.settled(4)
    simulation.mutate(1) { engine, _ in engine.recordDialDelay(.seconds(10)) }
    simulation.resetStreams(of: 1)
    try simulation.run(for: .seconds(15))
    #expect(simulation.engine(at: 1).livenessCounts == (0, 3))
    try simulation.run(for: .seconds(10))
    #expect(simulation.engine(at: 1).livenessCounts == (3, 3))
  }

  @Test func `observers try a proxied member once, and a proxy restart raises no suspicion`() throws
  {
    let simulation = try Self.settled(4, before: { $0.restartProxy(of: 1) })
    simulation.restartProxy(of: 1)
    try simulation.run(for: .seconds(5))
    #expect(simulation.engine(at: 1).livenessCounts == (3, 0))
    #expect(simulation.engine(at: 1).metrics.streamsRefused == 3)
    #expect(simulation.sum(\.accusationsOut) == 0)
  }

  @Test func `a member that leaves and exits is never suspected`() throws {
    let simulation = try Self.settled(5)
    simulation.setLinks(of: 1, LinkRule(datagramSizeLimit: 0))
    simulation.leave(1)
    try simulation.run(for: .milliseconds(1))
    simulation.crash(1, .process)
    try simulation.run(for: .milliseconds(200))
    #expect(simulation.sum(\.accusationsOut) == 0)
  }

  @Test func `an exit is detected even if the process restarts immediately`() throws {
    let simulation = try Self.settled(5)
    simulation.crash(1, .process)
    simulation.restart(1, generation: 2)
    try simulation.run(for: .milliseconds(20))
    #expect(Self.detections(simulation) == [[.exit], [], [.exit], [.exit], [.exit]])
  }
}
