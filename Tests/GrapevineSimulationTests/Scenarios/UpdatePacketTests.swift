import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// The packets that one update causes.
@Suite(.computing) struct UpdatePacketTests {
  /// The average number of heartbeats per node in the 100 ms (a fifth of a round) after an update.
  private static func heartbeats(pushRedundancy: Int) throws -> Double {
    var configuration = GossipConfiguration()
    configuration.pushRedundancy = pushRedundancy
    let simulation = Simulation.cluster(20, seed: 3, configuration: configuration)
    try simulation.run(for: .seconds(3))
    let before = simulation.sum(\.heartbeatsOut)
    try simulation.set(1, "key", "value")
    try simulation.run(for: .milliseconds(100))
    #expect(simulation.isConverged())
    return Double(simulation.sum(\.heartbeatsOut) - before) / 20
  }

  @Test func `an update pushed along two trees causes one early heartbeat per node`() throws {
    #expect((1...1.5).contains(try Self.heartbeats(pushRedundancy: 2)))
  }

  @Test func `an update pushed along one tree causes four early heartbeats per node`() throws {
    #expect((4...4.5).contains(try Self.heartbeats(pushRedundancy: 1)))
  }
}
