import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// The packets that one update causes.
@Suite(.computing) struct UpdatePacketTests {
  /// Returns the packets for each node in the 100 ms (a fifth of a round) after an update.
  private static func count(
    pushRedundancy: Int,
    _ metric: (GossipMetrics) -> Int,
    update: (Simulation) throws -> Void
  ) throws -> Double {
    var configuration = GossipConfiguration()
    configuration.pushRedundancy = pushRedundancy
    let simulation = Simulation.cluster(20, seed: 3, configuration: configuration)
    try simulation.run(for: .seconds(3))
    let before = simulation.sum(metric)
    try update(simulation)
    try simulation.run(for: .milliseconds(100))
    #expect(simulation.isConverged())
    return Double(simulation.sum(metric) - before) / 20
  }

  @Test(.slow, arguments: 1...3)
  func `a change costs each node a packet for each lane, and a hint`(laneCount: Int) throws {
    func count(_ metric: (GossipMetrics) -> Int) throws -> Double {
      try Self.count(pushRedundancy: laneCount, metric) { try $0.set(1, "key", "value") }
    }
    #expect(try count(\.pushPacketsOut).rounded() == Double(laneCount + 1))
    #expect(try count(\.heartbeatsOut) <= 0.5 && count(\.pullsOut) == 0)
  }

  @Test(arguments: [(2, 1.0), (1, 4.0)])
  func `a status causes more early heartbeats if it arrives only once`(
    treeCount: Int,
    least: Double
  ) throws {
    let count = try Self.count(pushRedundancy: treeCount, \.heartbeatsOut) { $0.leave(1) }
    #expect((least - 0.25...least + 1).contains(count))
  }
}
