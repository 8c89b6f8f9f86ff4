import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.computing) struct MessageLimitTests {
  @Test(arguments: ["queueLimit", "queueByteLimit"])
  func `A full channel refuses messages until the members have caught up`(setting: String) throws {
    let cluster = try MessageCluster(2) {
      if setting == "queueLimit" { $0.messages.queueLimit = 3 }
      if setting == "queueByteLimit" { $0.messages.queueByteLimit = 3 * 1_080 }
    }
    let texts = Array(repeating: MessageCluster.text(size: 1_000), count: 3)
    try cluster.broadcast(texts)
    #expect(throws: MessageRefusal.full(setting: setting)) { try cluster.broadcast([""]) }
    try cluster.run(for: .milliseconds(100))
    try cluster.broadcast(["next"])
    try cluster.run(for: .milliseconds(100))
    #expect(cluster[0] == texts + ["next"] && cluster[1] == cluster[0])
    #expect(cluster.metrics(0).refusals == 1)
  }

  @Test func `Full channels leave room for a small message on another topic`() throws {
    let cluster = try MessageCluster(2) { $0.messages.sendByteLimit = 1 << 21 }
    for topic in ["a", "b"] {
      try cluster.broadcast([MessageCluster.text(size: 1 << 20 - 80)], on: topic)
    }
    #expect(throws: MessageRefusal.full(setting: "sendByteLimit")) {
      try cluster.broadcast([""], on: "a")
    }
    try cluster.broadcast(["small"], on: "c")
    try cluster.run(for: .seconds(1))
    try cluster.broadcast([MessageCluster.text(size: 5_000)], on: "d")
    #expect(cluster.metrics(0).sendBufferSize < 1 << 21)
  }

  @Test(.slow) func `Senders of large messages take turns when the receive buffer is small`() throws
  {
    let cluster = try MessageCluster(7) { $0.messages.receiveByteLimit = 1 << 21 }
    for node in 1..<7 { try cluster.ask(MessageCluster.text(size: 600_000), of: [0], by: node) }
    var peak = 0
    try cluster.run(atMost: .seconds(10)) {
      peak = max(peak, cluster.metrics(0).receiveBufferSize)
      return cluster.metrics(0).callsIn == 6
    }
    #expect(1 << 21...1 << 21 + 600_100 ~= peak)
  }

  @Test func `Channels beyond the topic limit close once all members have everything`() throws {
    let cluster = try MessageCluster(3) { $0.messages.topicLimit = 2 }
    cluster.simulation.isolate([2])
    for topic in ["a", "b", "c", "d"] { try cluster.broadcast([topic], on: topic) }
    try cluster.run(for: .seconds(10))
    #expect(cluster.metrics(0).channelCount == 4)
    cluster.simulation.healAll()
    try cluster.run(atMost: .seconds(15)) { cluster.metrics(0).channelCount == 2 }
    try cluster.broadcast(["again"], on: "a")
    try cluster.run(for: .seconds(1))
    for node in 1...2 { #expect(cluster[node].sorted() == ["a", "again", "b", "c", "d"]) }
  }

  @Test func `Ten times as many topics as channels all get through`() throws {
    let cluster = try MessageCluster(3) {
      ($0.messages.topicLimit, $0.messages.channelLimit) = (2, 16)
    }
    let topics = MessageCluster.numbers(0..<160)
    for topic in topics {
      try cluster.broadcast([topic], on: topic)
      try cluster.ask(topic, of: [1], on: topic)
      try cluster.run(for: .milliseconds(400))
    }
    #expect(cluster[1] == topics && cluster[2] == topics)
    #expect(cluster.answers.map(\.text) == topics)
  }

  @Test func `The channel limit applies at both senders and receivers`() throws {
    let cluster = try MessageCluster(3) { $0.messages.channelLimit = 1 }
    try cluster.broadcast(["0"], by: 0)
    try cluster.broadcast(["1"], by: 1)
    #expect(throws: MessageRefusal.full(setting: "channelLimit")) { try cluster.ask("", of: [1]) }
    try cluster.run(for: .milliseconds(400))
    #expect(cluster[2] == ["0"])
    #expect(cluster.simulation.engine(at: 2).metrics.drops[.limit] > 0)
    try cluster.run(for: .seconds(2))
    #expect(cluster[2] == ["0", "1"])
  }

  @Test func `A call beyond the call limit is refused until an earlier one finishes`() throws {
    let cluster = try MessageCluster(2) { $0.messages.callLimit = 1 }
    try cluster.ask("1", of: [1])
    #expect(throws: MessageRefusal.full(setting: "callLimit")) { try cluster.ask("2", of: [1]) }
    try cluster.run(for: .milliseconds(10))
    try cluster.ask("3", of: [1])
    try cluster.run(for: .milliseconds(10))
    #expect(cluster.answers.map(\.text) == ["1", "3"])
  }

  @Test func `Nested calls may exceed the call limit, and break no invariant`() throws {
    let cluster = try MessageCluster(2) { $0.messages.callLimit = 1 }
    try cluster.ask("outer", of: [1])
    try cluster.simulation.mutate(0) { engine, now in
      let end = now + .seconds(1)
      _ = try engine.call(
        .ask,
        [],
        on: "t",
        to: ["node-1"],
        deadline: end,
        isNested: true,
        now: now
      )
      try engine.verifyLimits(of: engine.configuration)
    }
    try cluster.run(atMost: .milliseconds(10)) { cluster.answers.count == 2 }
  }

  @Test func `Calls that are stuck on one topic leave room for another`() throws {
    let cluster = try MessageCluster(3) { $0.messages.callLimit = 4 }
    cluster.simulation.pause(2)
    for _ in 0..<2 { try cluster.ask("", of: [2]) }
    #expect(throws: MessageRefusal.full(setting: "callLimit")) { try cluster.ask("", of: [2]) }
    try cluster.ask("other", of: [1], on: "other")
    try cluster.run(atMost: .milliseconds(3)) { cluster.answers.count == 1 }
  }

  @Test func `A question to many members counts once against the send buffer`() throws {
    let cluster = try MessageCluster(5) { $0.messages.sendByteLimit = 1 << 21 }
    try cluster.ask(MessageCluster.text(size: 1_000_000), of: [1, 2, 3, 4])
    try cluster.broadcast([MessageCluster.text(size: 5_000)], on: "other")
    #expect(1_005_000..<1_006_000 ~= cluster.metrics(0).sendBufferSize)
  }

  @Test func `A response without a payload is sent even if its channel is full`() throws {
    let cluster = try MessageCluster(2) { $0.messages.queueLimit = 1 }
    try cluster.ask("", of: [1], by: 0)
    try cluster.ask("", of: [0], by: 1)
    try cluster.run(atMost: .milliseconds(3)) { cluster.answers.count == 2 }
  }

  @Test func `A sender has at most one window of unacknowledged data`() throws {
    let cluster = try MessageCluster(2) { $0.messages.window = 40_000 }
    // First let the congestion window grow beyond the configured window.
    try cluster.broadcast([MessageCluster.text(size: 500_000)])
    try cluster.run(for: .milliseconds(200))
    cluster.simulation.pause(1)
    let before = cluster.simulation.traffic(of: 0).packetBytesOut
    try cluster.broadcast([MessageCluster.text(size: 200_000)])
    try cluster.run(for: .milliseconds(200))
    #expect(40_000...46_000 ~= cluster.simulation.traffic(of: 0).packetBytesOut - before)
  }

  @Test func `Topics share the rate limit evenly`() throws {
    let cluster = try MessageCluster(2) { $0.messages.rateLimit = 100_000 }
    let before = cluster.simulation.traffic(of: 0).packetBytesOut
    for topic in ["a", "b"] {
      try cluster.broadcast(
        Array(repeating: topic + MessageCluster.text(size: 999), count: 200),
        on: topic
      )
    }
    try cluster.run(for: .seconds(1))
    #expect(90_000...105_000 ~= cluster.simulation.traffic(of: 0).packetBytesOut - before)
    #expect(abs(2 * cluster[1].count { $0.hasPrefix("a") } - cluster[1].count) <= 4)
  }

  @Test func `The longest name and topic fit in the smallest packet`() throws {
    let cluster = try MessageCluster(2) { $0.maximumPacketSize = 512 }
    let node = cluster.simulation.add(
      name: MessageCluster.text(size: 255),
      generation: .max - 1,
      configuration: cluster.simulation.configuration(of: 0)
    )
    cluster.simulation.join(node, to: 0)
    try cluster.run(for: .seconds(1))
    cluster.simulation.conditions.loss = .percent(20)
    try cluster.broadcast(
      [MessageCluster.text(size: 5_000)],
      on: MessageCluster.text(size: 100),
      by: node
    )
    try cluster.run(atMost: .seconds(3)) { cluster[0] == cluster[node] }
  }
}
