import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.slow, .computing) struct DormantChannelTests {
  @Test func `A dormant channel resumes without a duplicate or a missed count`() throws {
    let cluster = try MessageCluster(3)
    try cluster.broadcast(["0", "1"])
    try cluster.run(for: .seconds(700))
    #expect(cluster.metrics(1).channelCount == 0)
    try cluster.broadcast(["2"])
    try cluster.run(for: .milliseconds(2))
    #expect(cluster[1] == ["0", "1", "2"])
  }

  @Test func `A node keeps at most as many dormant channels as open ones`() throws {
    let cluster = try MessageCluster(4) { $0.messages.channelLimit = 2 }
    // The simulation's checks verify the limit.
    for node in 0..<3 {
      try cluster.broadcast(["\(node)"], by: node)
      try cluster.run(for: .seconds(620))
    }
    #expect(cluster[3] == ["0", "1", "2"])
  }

  @Test func `Old senders don't keep a stand-in from serving a recent one's messages`()
    throws
  {
    let cluster = try ChurnCluster(3)
    let simulation = cluster.simulation
    func broadcast(_ engine: inout Engine, _ now: Instant) {
      try? engine.broadcast([1], on: "t", now: now)
    }
    try cluster.churn(60, batch: 10, through: [0], ending: { _ in .leave }, work: broadcast)
    try simulation.run(for: .seconds(40))
    let cut = simulation.isolate([2])
    try simulation.run(for: .seconds(6))
    try cluster.churn(1, through: [0], ending: { _ in .leave }, work: broadcast)
    try simulation.run(for: .seconds(2))
    simulation.heal(cut)
    try cluster.churn(12, through: [0], ending: { _ in .leave })
    #expect(simulation.engine(at: 2).messageMetrics.broadcastsIn == 61)
  }
}
