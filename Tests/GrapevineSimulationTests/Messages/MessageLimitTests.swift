import GrapevineCore
import GrapevineSimulation
import Pacing
import Testing

@Suite(.computing) struct MessageLimitTests {
  @Test(arguments: ["queueLimit", "queueByteLimit"])
  func `A full channel refuses until the members have caught up`(setting: String) throws {
    let post = try Post(2) {
      if setting == "queueLimit" { $0.messages.queueLimit = 3 }
      if setting == "queueByteLimit" { $0.messages.queueByteLimit = 3 * 1_080 }
    }
    let texts = Array(repeating: Post.text(size: 1_000), count: 3)
    try post.broadcast(texts)
    #expect(throws: MessageRefusal.full(setting: setting)) { try post.broadcast([""]) }
    try post.run(for: .milliseconds(100))
    try post.broadcast(["next"])
    try post.run(for: .milliseconds(100))
    #expect(post[0] == texts + ["next"] && post[1] == post[0])
    #expect(post.metrics(0).refusals == 1)
  }

  @Test func `Full channels leave room for a small message on another topic`() throws {
    let post = try Post(2) { $0.messages.sendByteLimit = 1 << 21 }
    for topic in ["a", "b"] { try post.broadcast([Post.text(size: 1 << 20 - 80)], on: topic) }
    #expect(throws: MessageRefusal.full(setting: "sendByteLimit")) {
      try post.broadcast([""], on: "a")
    }
    try post.broadcast(["small"], on: "c")
    try post.run(for: .seconds(1))
    try post.broadcast([Post.text(size: 5_000)], on: "d")
    #expect(post.metrics(0).sendBufferSize < 1 << 21)
  }

  @Test(.slow) func `Senders of large messages take turns at a receiver with little room`() throws {
    let post = try Post(7) { $0.messages.receiveByteLimit = 1 << 21 }
    for node in 1..<7 { try post.ask(Post.text(size: 600_000), of: [0], by: node) }
    var peak = 0
    try post.run(atMost: .seconds(10)) {
      peak = max(peak, post.metrics(0).receiveBufferSize)
      return post.metrics(0).callsIn == 6
    }
    #expect(1 << 21...1 << 21 + 600_100 ~= peak)
  }

  @Test func `A topic that has been idle makes room for another`() throws {
    let post = try Post(2) { $0.messages.topicLimit = 2 }
    for topic in ["a", "b"] { try post.broadcast([topic], on: topic) }
    #expect(throws: MessageRefusal.full(setting: "topicLimit")) {
      try post.broadcast([""], on: "c")
    }
    try post.run(for: .seconds(31))
    for topic in ["c", "a"] { try post.broadcast([topic], on: topic) }
    try post.run(for: .seconds(1))
    #expect(post[1] == ["a", "b", "c", "a"])
  }

  @Test func `Channels are limited at senders and at receivers`() throws {
    let post = try Post(3) { $0.messages.channelLimit = 1 }
    try post.broadcast(["0"], by: 0)
    try post.broadcast(["1"], by: 1)
    #expect(throws: MessageRefusal.full(setting: "channelLimit")) { try post.ask("", of: [1]) }
    try post.run(for: .seconds(1))
    #expect(post[2] == ["0"])
    #expect(post.simulation.engine(at: 2).metrics.drops[.limit] > 0)
  }

  @Test func `Calls are limited`() throws {
    let post = try Post(2) { $0.messages.callLimit = 1 }
    try post.ask("1", of: [1])
    #expect(throws: MessageRefusal.full(setting: "callLimit")) { try post.ask("2", of: [1]) }
    try post.run(for: .milliseconds(10))
    try post.ask("3", of: [1])
    try post.run(for: .milliseconds(10))
    #expect(post.answers.map(\.text) == ["1", "3"])
  }

  @Test func `Calls that are stuck on one topic leave room for another`() throws {
    let post = try Post(3) { $0.messages.callLimit = 4 }
    post.simulation.pause(2)
    for _ in 0..<2 { try post.ask("", of: [2]) }
    #expect(throws: MessageRefusal.full(setting: "callLimit")) { try post.ask("", of: [2]) }
    try post.ask("other", of: [1], on: "other")
    try post.run(atMost: .milliseconds(3)) { post.answers.count == 1 }
  }

  @Test func `A question to many counts once`() throws {
    let post = try Post(5) { $0.messages.sendByteLimit = 1 << 21 }
    try post.ask(Post.text(size: 1_000_000), of: [1, 2, 3, 4])
    try post.broadcast([Post.text(size: 5_000)], on: "other")
    #expect(1_005_000..<1_006_000 ~= post.metrics(0).sendBufferSize)
  }

  @Test func `A response without a payload passes a full channel`() throws {
    let post = try Post(2) { $0.messages.queueLimit = 1 }
    try post.ask("", of: [1], by: 0)
    try post.ask("", of: [0], by: 1)
    try post.run(atMost: .milliseconds(3)) { post.answers.count == 2 }
  }

  @Test func `No more than a window is sent without an acknowledgement`() throws {
    let post = try Post(2) { $0.messages.window = 40_000 }
    // First let the congestion window grow beyond the configured window.
    try post.broadcast([Post.text(size: 500_000)])
    try post.run(for: .milliseconds(200))
    post.simulation.pause(1)
    let before = post.simulation.traffic(of: 0).packetBytesOut
    try post.broadcast([Post.text(size: 200_000)])
    try post.run(for: .milliseconds(200))
    #expect(40_000...46_000 ~= post.simulation.traffic(of: 0).packetBytesOut - before)
  }

  @Test func `Topics share the rate limit evenly`() throws {
    let post = try Post(2) { $0.messages.rateLimit = 100_000 }
    let before = post.simulation.traffic(of: 0).packetBytesOut
    for topic in ["a", "b"] {
      try post.broadcast(Array(repeating: topic + Post.text(size: 999), count: 200), on: topic)
    }
    try post.run(for: .seconds(1))
    #expect(90_000...105_000 ~= post.simulation.traffic(of: 0).packetBytesOut - before)
    #expect(abs(2 * post[1].count { $0.hasPrefix("a") } - post[1].count) <= 4)
  }

  @Test func `The longest name and topic fit in the smallest packet`() throws {
    let post = try Post(2) { $0.maximumPacketSize = 512 }
    let node = post.simulation.add(
      name: Post.text(size: 255),
      generation: .max - 1,
      configuration: post.simulation.configuration(of: 0)
    )
    post.simulation.join(node, to: 0)
    try post.run(for: .seconds(1))
    post.simulation.conditions.loss = .percent(20)
    try post.broadcast([Post.text(size: 5_000)], on: Post.text(size: 100), by: node)
    try post.run(atMost: .seconds(3)) { post[0] == post[node] }
  }
}
