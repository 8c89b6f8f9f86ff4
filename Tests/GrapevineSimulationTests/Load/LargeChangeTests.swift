import TestSupport
import GrapevineCore
import GrapevineSimulation
import GrapevineTrials
import Testing

/// Tests the time and the bytes that a change of more than one packet takes.
@Suite(.computing) struct LargeChangeTests {
  private static func changes(count: Int, size: Int) -> [Change] {
    (0..<count).map { .set(key: "key-\($0)", value: [UInt8](repeating: 1, count: size)) }
  }

  private static func bytesIn(_ simulation: Simulation, _ node: Int) -> Int {
    simulation.traffic(of: node).packetBytesIn + simulation.traffic(of: node).streamBytesIn
  }

  @Test(
    .slow,
    arguments: [
      (1, 1_500, 2, 2), (1, 16_384, 2, 2), (150, 100, 2, 2), (250, 100, 14, 2),
      // A change that is offered is fetched once.
      (1, 30_000, 6, 1), (350, 100, 20, 1), (1, 100_000, 20, 1), (1_000, 100, 20, 1),
    ]
  )
  func `a large change takes the tree, and reaches each member once in each lane`(
    count: Int,
    size: Int,
    milliseconds: Int,
    copyCount: Int
  ) throws {
    let simulation = try Simulation.formed(size: 12)
    let before = simulation.nodeIndices.map { Self.bytesIn(simulation, $0) }
    try simulation.update(0, Self.changes(count: count, size: size))
    try simulation.requireConvergence(within: .milliseconds(milliseconds))
    try simulation.run(for: .seconds(1))
    let bytes = count * (size + 25) * copyCount
    for node in simulation.nodeIndices {
      #expect(Self.bytesIn(simulation, node) - before[node] <= bytes * 9 / 8 + 2_000)
    }
  }

  @Test func `one stream follows another without a back-off`() throws {
    let simulation = try Simulation.formed(size: 3)
    for round in 0..<5 {
      try simulation.set(0, "key", String(repeating: "\(round)", count: 100_000))
      try simulation.run(for: .milliseconds(20))
      #expect(simulation.isConverged())
    }
  }

  @Test(arguments: [16_000, 250_000])
  func `a member on a slow link receives a large value once`(bandwidth: Int) throws {
    let simulation = try Simulation.formed(size: 6)
    simulation.conditions.streamWindow = bandwidth / 4
    simulation.setBandwidth(5, bytesPerSecond: UInt64(bandwidth))
    let before = Self.bytesIn(simulation, 5)
    try simulation.update(0, Self.changes(count: 1, size: 4 * bandwidth))
    try simulation.requireConvergence(within: .seconds(6))
    try simulation.run(for: .seconds(2))
    #expect(Self.bytesIn(simulation, 5) - before <= 5 * bandwidth)
  }

  /// On the slow link, the other joins wait longer than their streams' timeout.
  @Test(arguments: [10_000_000, 20_000])
  func `a newcomer with five seeds downloads the state once`(bandwidth: Int) throws {
    let simulation = try Simulation.formed(size: 5)
    for node in 0..<5 { try simulation.update(node, Self.changes(count: 50, size: 1_000)) }
    try simulation.requireConvergence(within: .seconds(1))
    simulation.conditions.streamWindow = 8_000
    let newcomer = simulation.add(name: "new")
    simulation.setBandwidth(newcomer, bytesPerSecond: UInt64(bandwidth))
    for seed in 0..<5 { simulation.join(newcomer, to: seed) }
    try simulation.run(for: .seconds(18))
    let joins = simulation.events(of: newcomer).count {
      if case .joinFinished(_, .joined) = $0.event { true } else { false }
    }
    #expect(joins == 5 && simulation.isConverged())
    #expect(Self.bytesIn(simulation, newcomer) <= 250_000 * 3 / 2)
  }
}
