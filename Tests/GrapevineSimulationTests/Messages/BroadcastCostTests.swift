import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.computing) struct BroadcastCostTests {
  @Test(
    .slow,
    arguments: [(25, 100, 50), (25, 1, 50), (25, 250, 50), (25, 100, 500), (60, 100, 50)]
  )
  func `Steady broadcasts cost about two packets per member, and rarely wait`(
    memberCount: Int,
    latency: Int,
    perSecond: Int
  ) throws {
    var workload = BroadcastWorkload(memberCount: memberCount, perSecond: perSecond)
    workload.conditions.latency = .fixed(.milliseconds(latency))
    let (packets, delays) = try workload.run()
    try #require(delays.count == workload.count)
    #expect(packets < 2.2 * Double(memberCount))
    #expect(delays[delays.count / 2] <= .milliseconds(2 * latency))
    #expect(delays[delays.count - 1] <= .milliseconds(4 * latency))
  }

  @Test func `A poll that overtakes the tree causes no repair`() throws {
    let cluster = try MessageCluster(20)
    cluster.simulation.conditions.latency = .fixed(.milliseconds(100))
    // The later polls ask about the second message, in a channel that has already started.
    for text in MessageCluster.numbers(0..<4) {
      try cluster.broadcast([text])
      try cluster.run(for: .milliseconds(110))
    }
    try cluster.run(for: .seconds(2))
    #expect(cluster[19].count == 4 && cluster.metrics(0).bytesResent == 0)
  }

  @Test func `A member acknowledges every broadcast of a quiet channel`() throws {
    let cluster = try MessageCluster(2)
    for index in 0..<20 {
      try cluster.run(for: Duration(ReceiptPacing.quietSpacing) - .milliseconds(3))
      try cluster.broadcast(["hello"])
      try cluster.run(for: .milliseconds(3))
      #expect(
        cluster.simulation.mutate(0) { engine, _ in engine.hasDeliveredMessages() },
        "\(index)"
      )
    }
  }

  @Test func `A member acknowledges only the first broadcasts of a burst`() throws {
    let cluster = try MessageCluster(2)
    for _ in 0...ReceiptPacing.burstLimit {
      try cluster.broadcast(["hello"])
      try cluster.run(for: .milliseconds(6))
    }
    #expect(cluster[1].count == ReceiptPacing.burstLimit + 1)
    #expect(cluster.metrics(1).packetsOut == ReceiptPacing.burstLimit)
  }

  @Test func `A sender that waits gets the receipts of a burst in one round trip`() throws {
    let cluster = try MessageCluster(3)
    for _ in 0...2 * ReceiptPacing.burstLimit {
      try cluster.run(for: .milliseconds(6))
      try cluster.broadcast(["hello"])
    }
    cluster.simulation.mutate(0) { $0.requestReceipts(now: $1) }
    try cluster.run(for: .milliseconds(3))
    #expect(cluster.simulation.mutate(0) { engine, _ in engine.hasDeliveredMessages() })
  }

  @Test(.slow, arguments: [0, 1])
  func `Members of a large cluster wait for a poll`(excess: Int) throws {
    let count = ReceiptPacing.memberLimit + excess
    let cluster = try MessageCluster(count)
    try cluster.broadcast(["hello"])
    try cluster.run(for: .milliseconds(10))
    let packets = (0..<count).reduce(0) { $0 + cluster.metrics($1).packetsOut }
    #expect(packets / (count - 1) == 2 - excess)
  }
}
