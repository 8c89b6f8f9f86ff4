import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// Congestion control with slow links, slow members, and more topics than a path can carry.
@Suite(.computing) struct CongestionTests {
  private static let text = MessageCluster.text(size: 10_000)

  /// Broadcasts 10 kB every 10 ms, and returns the longest delivery delay to a healthy member.
  private func longestDelay(
    _ cluster: MessageCluster,
    healthy: Range<Int>,
    count: Int = 150,
    atEach step: (Int) -> Void = { _ in }
  ) throws -> Duration {
    var backlog = 0
    for index in 0..<count {
      step(index)
      try cluster.broadcast([Self.text])
      try cluster.run(for: .milliseconds(10))
      backlog = max(backlog, healthy.map { index + 1 - cluster[$0].count }.max() ?? 0)
    }
    return .milliseconds(10 * backlog)
  }

  @Test(.slow, arguments: [3, 6, 20])
  func `A member that is paused 90 percent of the time delays no other, and catches up`(size: Int)
    throws
  {
    let (cluster, slow) = (try MessageCluster(size), size - 1)
    let delay = try longestDelay(cluster, healthy: 0..<slow, count: 160) {
      if $0 % 20 == 1 { cluster.simulation.pause(slow) }
      if $0 % 20 == 19 { cluster.simulation.resume(slow) }
    }
    #expect(delay <= .milliseconds(200))
    try cluster.run(atMost: .seconds(1)) { cluster[slow].count == 160 }
    #expect(cluster[slow] == cluster[0])
  }

  @Test(.slow, arguments: [3, 6, 20])
  func `A member behind a slow link delays no other, and catches up`(size: Int) throws {
    let (cluster, slow) = (try MessageCluster(size), size - 1)
    cluster.simulation.conditions.lineQueueLimit = 20_000
    cluster.simulation.setLinks(of: slow, LinkRule(bandwidth: 250_000))
    #expect(try longestDelay(cluster, healthy: 0..<slow) <= .milliseconds(200))
    try cluster.run(atMost: .seconds(8)) { cluster[slow].count == 150 }
    #expect(cluster[slow] == cluster[0])
  }

  @Test(.slow) func `A full channel refuses nothing, and a slow member counts what it missed`()
    throws
  {
    let cluster = try MessageCluster(4) { $0.messages.queueByteLimit = 500_000 }
    cluster.simulation.setLinks(of: 3, LinkRule(bandwidth: 100_000))
    #expect(try longestDelay(cluster, healthy: 0..<3) <= .milliseconds(200))
    try cluster.run(for: .seconds(12))
    let missed = cluster.metrics(3).broadcastsMissed
    #expect(missed > 0 && missed + cluster.metrics(3).broadcastsIn == 150)
  }

  @Test func `A new member doesn't make a channel retain messages sent before it joined`() throws {
    let cluster = try MessageCluster(2) { $0.messages.queueLimit = 4 }
    for text in MessageCluster.numbers(0..<8) {
      try cluster.broadcast([text])
      try cluster.run(for: .milliseconds(60))
    }
    cluster.simulation.join(cluster.simulation.add(name: "new"), to: 0)
    try cluster.run(atMost: .seconds(1)) { cluster.simulation.member(named: "new", at: 0) != nil }
    try cluster.broadcast(["a", "b", "c", "d"])
    try cluster.run(atMost: .seconds(1)) { cluster[2].suffix(4) == ["a", "b", "c", "d"] }
  }

  /// `rate` is the sender's bandwidth in bytes per second; its link queues 50 ms of traffic.
  @Test(.slow, arguments: [250_000, 1_250_000], [(2, true), (6, true), (6, false)])
  func `A flood of messages saturates a slow link with under 5 percent loss`(
    rate: Int,
    to: (size: Int, isBroadcast: Bool)
  )
    throws
  {
    // Real streams use the kernel's congestion control, which the simulator lacks.
    let cluster = try MessageCluster(to.size) { $0.outboundStreamLimit = 3 }
    cluster.simulation.conditions.lineQueueLimit = UInt64(rate / 20 + 4_000)
    cluster.simulation.conditions.nodeBandwidth = UInt64(rate)
    let count = 6 * rate / (to.size - 1) / 10_000
    for _ in 0..<count {
      if to.isBroadcast {
        try cluster.broadcast([Self.text])
      } else {
        try cluster.call(.send, Self.text, to: Array(1..<to.size))
      }
    }
    try cluster.run(atMost: .seconds(6) * 10 / 7) {
      (1..<to.size).allSatisfy {
        cluster.metrics($0).broadcastsIn + cluster.metrics($0).callsIn == count
      }
    }
    let lost = cluster.simulation.networkCounters.queueFull
    #expect(lost * 20 < cluster.simulation.traffic(of: 0).packetsOut)
    #expect(cluster.simulation.engine(at: 0).metrics.refutations == 0)
  }

  @Test(.slow, arguments: [(2, true), (6, true), (6, false)])
  func `A long flood keeps the queue of its link short`(size: Int, isBroadcast: Bool) throws {
    let cluster = try MessageCluster(size) { $0.outboundStreamLimit = 3 }
    cluster.simulation.conditions.lineQueueLimit = 60_000
    cluster.simulation.conditions.nodeBandwidth = 1_250_000
    /// Offers the link's full rate, 10 kB every 8 ms, and returns the number of dropped packets.
    func flood(for duration: Duration) throws -> Int {
      let lost = cluster.simulation.networkCounters.queueFull
      for _ in 0..<Int(duration / .milliseconds(8)) / (size - 1) {
        if isBroadcast {
          try cluster.broadcast([Self.text])
        } else {
          try cluster.call(.send, Self.text, to: Array(1..<size))
        }
        try cluster.run(for: .milliseconds(8) * (size - 1))
      }
      return cluster.simulation.networkCounters.queueFull - lost
    }
    // Slow start may overflow the queue.
    _ = try flood(for: .seconds(2))
    #expect(try flood(for: .seconds(30)) == 0)
    let delivered = (1..<size).reduce(0) {
      $0 + cluster.metrics($1).broadcastsIn + cluster.metrics($1).callsIn
    }
    // The queue must not be short merely because the link is idle.
    #expect(delivered * 10_000 > 32 * 1_250_000 * 7 / 10)
  }

  @Test(.slow) func `Ten times as many topics cost about ten times the packets on full links`()
    throws
  {
    let packets = try [10, 100].map { topicCount in
      let cluster = try MessageCluster(8)
      cluster.simulation.conditions.nodeBandwidth = 200_000
      for topic in MessageCluster.numbers(0..<topicCount) {
        for node in 0..<8 { try cluster.broadcast(["hello"], on: topic, by: node) }
      }
      try cluster.run(for: .seconds(5))
      #expect((0..<8).allSatisfy { cluster[$0].count == 8 * topicCount })
      return (0..<8).reduce(0) { $0 + cluster.metrics($1).packetsOut }
    }
    #expect(packets[1] < 12 * packets[0])
  }

  @Test func `The engine emits one progress event after a refusal, when capacity may be free`()
    throws
  {
    let cluster = try MessageCluster(2) { $0.messages.queueLimit = 1 }
    try cluster.broadcast(["1"])
    #expect(throws: MessageRefusal.self) { try cluster.broadcast(["2"]) }
    try cluster.run(atMost: .milliseconds(30)) { cluster.progressCount == 1 }
    try cluster.broadcast(["2"])
    try cluster.run(for: .seconds(1))
    #expect(cluster.progressCount == 1)
  }
}
