import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

/// Nodes whose packets travel over connections.
@Suite(.computing) struct ConnectionTests {
  private let lock: LockID = LockID(prefix: "test", key: "key")

  private func settled(_ count: Int, seed: UInt64 = 7, overConnections: Bool = true) throws
    -> Simulation
  {
    var configuration = GossipConfiguration()
    configuration.sendsOverConnections = overConnections
    let simulation = Simulation.cluster(count, seed: seed, configuration: configuration)
    try simulation.run(for: .seconds(6))
    simulation.recordDestinations()
    return simulation
  }

  private func downCount(_ simulation: Simulation, at node: Int) -> Int {
    simulation.memberEvents(of: node).count { if case .down = $0 { true } else { false } }
  }

  @Test(.slow, arguments: [true, false])
  func `each of 64 nodes sends to six contacts, and answers as many`(overConnections: Bool)
    throws
  {
    let simulation = try settled(64, overConnections: overConnections)
    try simulation.run(for: .seconds(30))
    #expect(simulation.destinationCounts.allSatisfy { $0 <= 6 } == overConnections)
    for writer in 0..<20 {
      _ = try simulation.set(writer, "key", "value")
      try simulation.run(for: .milliseconds(10))
      #expect(simulation.isConverged())
      try simulation.run(for: .seconds(1))
    }
    let counts = simulation.destinationCounts
    #expect((counts.reduce(0, +) <= 12 * 64) == overConnections, "\(counts)")
  }

  @Test(.slow) func `busy writers add only the connections to one collector`() throws {
    let simulation = try settled(40)
    for step in 0..<2_000 {
      _ = try simulation.set(step % 40, "key", "\(step)")
      try simulation.run(for: .milliseconds(2))
    }
    try simulation.run(for: .milliseconds(100))
    #expect(simulation.isConverged())
    #expect(simulation.destinationCounts.reduce(0, +) <= 13 * 40)
  }

  @Test func `a node reaches beyond its contacts after they refused an update for eight intervals`()
    throws
  {
    var configuration = GossipConfiguration()
    configuration.sendsOverConnections = true
    configuration.remoteStateLimit = 0
    let simulation = Simulation.cluster(24, seed: 7, configuration: configuration)
    try simulation.run(for: .seconds(6))
    simulation.recordDestinations()
    _ = try simulation.set(0, "key", "value")
    try simulation.run(for: configuration.interval * 8)
    let before = simulation.destinationCounts[0]
    #expect(before <= 12)
    try simulation.run(for: .seconds(20))
    #expect(simulation.destinationCounts[0] > 12)
  }

  @Test(.slow, arguments: 1...3 as ClosedRange<UInt64>)
  func `the report of a killed process doesn't travel through it`(seed: UInt64) throws {
    let simulation = try settled(40, seed: seed)
    simulation.crash(1, .process)
    try simulation.run(for: .milliseconds(25))
    #expect(simulation.liveNodes.allSatisfy { downCount(simulation, at: $0) == 1 })
  }

  @Test func `the survivors of most hosts detect all crashes, and agree`() throws {
    let simulation = try settled(40)
    for node in 8..<40 { simulation.crash(node) }
    _ = try simulation.set(0, "key", "value")
    try simulation.run(for: .seconds(20))
    #expect(simulation.liveNodes.allSatisfy { downCount(simulation, at: $0) == 32 })
    #expect(simulation.isConverged())
  }

  @Test(arguments: [(0, 5), (4, 10), (3_600, 45)])
  func `slow dials postpone suspicions for a limited time`(delay: Int, limit: Int) throws {
    let simulation = try settled(4)
    simulation.crash(3)
    for node in 0..<3 {
      simulation.mutate(node) { engine, _ in engine.recordDialDelay(TimeAmount(.seconds(delay))) }
    }
    try simulation.run(for: .seconds(min(delay, 16)))
    #expect(simulation.sum(\.accusationsOut) == 0)
    try simulation.run(for: .seconds(limit - min(delay, 16)))
    #expect(downCount(simulation, at: 0) == 1)
  }

  @Test(arguments: [0, 1])
  func `a node whose transport stalls holds no lock, and suspects nobody`(stalled: Int) throws {
    let simulation = try settled(3)
    for node in 0..<3 {
      simulation.mutate(node) { $0.claimInTestRing(lock, now: $1) }
      try simulation.run(for: .seconds(1))
    }
    simulation.isolate([stalled])
    // The node notices a stall up to an interval late.
    try simulation.run(for: .milliseconds(550))
    for step in 0..<400 {
      simulation.mutate(stalled) { _ = $0.recordStall(of: step * .milliseconds(125), now: $1) }
      try simulation.run(for: .milliseconds(125))
      try #require(simulation.holders(of: lock).count <= 1)
    }
    let holders = simulation.holders(of: lock)
    #expect(holders.count == 1 && (holders == [0]) == (stalled != 0))
    simulation.healAll()
    try simulation.run(for: .seconds(10))
    #expect(simulation.holders(of: lock) == holders && downCount(simulation, at: stalled) == 0)
  }
}
