import GrapevineCore
import GrapevineSimulation
import Pacing
import Testing

/// Congestion control with slow links, slow members, and more topics than a path can carry.
@Suite(.computing) struct CongestionTests {
  private static let text = Post.text(size: 10_000)

  /// Broadcasts 10 kB every 10 ms, and returns the longest delivery delay to a healthy member.
  private func longestDelay(
    _ post: Post,
    healthy: Range<Int>,
    count: Int = 150,
    atEach step: (Int) -> Void = { _ in }
  ) throws -> Duration {
    var backlog = 0
    for index in 0..<count {
      step(index)
      try post.broadcast([Self.text])
      try post.run(for: .milliseconds(10))
      backlog = max(backlog, healthy.map { index + 1 - post[$0].count }.max() ?? 0)
    }
    return .milliseconds(10 * backlog)
  }

  @Test(.slow, arguments: [3, 6, 20])
  func `A member with a tenth of a processor delays nobody, and catches up`(size: Int) throws {
    let (post, slow) = (try Post(size), size - 1)
    let delay = try longestDelay(post, healthy: 0..<slow, count: 160) {
      if $0 % 20 == 1 { post.simulation.pause(slow) }
      if $0 % 20 == 19 { post.simulation.resume(slow) }
    }
    #expect(delay <= .milliseconds(200))
    try post.run(atMost: .seconds(1)) { post[slow].count == 160 }
    #expect(post[slow] == post[0])
  }

  @Test(.slow, arguments: [3, 6, 20])
  func `A member behind a thin link delays nobody, and catches up`(size: Int) throws {
    let (post, slow) = (try Post(size), size - 1)
    post.simulation.conditions.lineQueueLimit = 20_000
    post.simulation.setLinks(of: slow, LinkRule(bandwidth: 250_000))
    #expect(try longestDelay(post, healthy: 0..<slow) <= .milliseconds(200))
    try post.run(atMost: .seconds(8)) { post[slow].count == 150 }
    #expect(post[slow] == post[0])
  }

  @Test(.slow) func `A slow member counts what a full channel drops, and nothing is refused`()
    throws
  {
    let post = try Post(4) { $0.messages.queueByteLimit = 500_000 }
    post.simulation.setLinks(of: 3, LinkRule(bandwidth: 100_000))
    #expect(try longestDelay(post, healthy: 0..<3) <= .milliseconds(200))
    try post.run(for: .seconds(12))
    let missed = post.metrics(3).broadcastsMissed
    #expect(missed > 0 && missed + post.metrics(3).broadcastsIn == 150)
  }

  @Test func `A newcomer doesn't make a channel keep what was sent before it`() throws {
    let post = try Post(2) { $0.messages.queueLimit = 4 }
    for text in Post.numbers(0..<8) {
      try post.broadcast([text])
      try post.run(for: .milliseconds(60))
    }
    post.simulation.join(post.simulation.add(name: "new"), to: 0)
    try post.run(atMost: .seconds(1)) { post.simulation.member(named: "new", at: 0) != nil }
    try post.broadcast(["a", "b", "c", "d"])
    try post.run(atMost: .seconds(1)) { post[2].suffix(4) == ["a", "b", "c", "d"] }
  }

  /// `rate` is the sender's bandwidth in bytes per second; its link queues 50 ms of traffic.
  @Test(.slow, arguments: [250_000, 1_250_000], [(2, true), (6, true), (6, false)])
  func `A flood fills a thin link and loses little`(rate: Int, to: (size: Int, isBroadcast: Bool))
    throws
  {
    // Real streams use the kernel's congestion control, which the simulator lacks.
    let post = try Post(to.size) { $0.outboundStreamLimit = 3 }
    post.simulation.conditions.lineQueueLimit = UInt64(rate / 20 + 4_000)
    post.simulation.conditions.nodeBandwidth = UInt64(rate)
    let count = 6 * rate / (to.size - 1) / 10_000
    for _ in 0..<count {
      if to.isBroadcast {
        try post.broadcast([Self.text])
      } else {
        try post.call(.send, Self.text, to: Array(1..<to.size))
      }
    }
    try post.run(atMost: .seconds(6) * 10 / 7) {
      (1..<to.size).allSatisfy { post.metrics($0).broadcastsIn + post.metrics($0).callsIn == count }
    }
    let lost = post.simulation.networkCounters.queueFull
    #expect(lost * 20 < post.simulation.traffic(of: 0).packetsOut)
    #expect(post.simulation.engine(at: 0).metrics.refutations == 0)
  }

  @Test(.slow) func `Ten times the topics cost about ten times the packets on full links`() throws {
    let packets = try [10, 100].map { topicCount in
      let post = try Post(8)
      post.simulation.conditions.nodeBandwidth = 200_000
      for topic in Post.numbers(0..<topicCount) {
        for node in 0..<8 { try post.broadcast(["hello"], on: topic, by: node) }
      }
      try post.run(for: .seconds(5))
      #expect((0..<8).allSatisfy { post[$0].count == 8 * topicCount })
      return (0..<8).reduce(0) { $0 + post.metrics($1).packetsOut }
    }
    #expect(packets[1] < 12 * packets[0])
  }

  @Test func `The engine says once when room may have come`() throws {
    let post = try Post(2) { $0.messages.queueLimit = 1 }
    try post.broadcast(["1"])
    #expect(throws: MessageRefusal.self) { try post.broadcast(["2"]) }
    try post.run(atMost: .milliseconds(30)) { post.progressCount == 1 }
    try post.broadcast(["2"])
    try post.run(for: .seconds(1))
    #expect(post.progressCount == 1)
  }
}
