import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

@Suite(.computing) struct DeadlineTests {
  @Test(arguments: [false, true])
  func `A batch leaves when it ends, or else after two milliseconds`(isEnded: Bool) throws {
    let cluster = try MessageCluster(2)
    cluster.simulation.conditions.latency = .fixed(.microseconds(10))
    cluster.simulation.mutate(0) { _ = $0.beginBatch(now: $1) }
    for text in ["1", "2", "3"] {
      try cluster.ask(text, of: [1])
      try cluster.run(for: .microseconds(300))
    }
    #expect(cluster.calls.isEmpty)
    if isEnded { cluster.simulation.mutate(0) { $0.endBatch(now: $1) } }
    try cluster.run(for: .microseconds(isEnded ? 100 : 1_200))
    #expect(cluster.calls.map(\.message.text) == ["1", "2", "3"])
  }

  @Test(arguments: [false, true])
  func `A call that ends during a cut isn't handled afterward`(isCancelled: Bool) throws {
    let cluster = try MessageCluster(2)
    cluster.simulation.isolate([0])
    for text in ["small", MessageCluster.text(size: 30_000), "queued"] {
      let id = try cluster.call(.send, text, to: [1], timeout: .seconds(isCancelled ? 20 : 0.3))
      if isCancelled { cluster.simulation.mutate(0) { engine, _ in engine.withdrawCall(id) } }
    }
    try cluster.ask("wanted", of: [1])
    try cluster.run(for: .milliseconds(500))
    cluster.simulation.healAll()
    try cluster.run(atMost: .seconds(3)) { cluster.answers.count == 1 }
    #expect(cluster.calls.map(\.message.text) == ["wanted"])
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func `A receiver gets the caller's deadline, whatever was lost or queued`(seed: UInt64) throws {
    let cluster = try MessageCluster(2, seed: seed)
    cluster.simulation.conditions.loss = .percent(20)
    let deadline = cluster.simulation.clockReading(of: 1) + .seconds(20)
    // The heads of these calls fall on all parts of a packet.
    for size in 0..<300 { try cluster.ask(MessageCluster.text(size: size % 41), of: [1]) }
    try cluster.ask(MessageCluster.text(size: 30_000), of: [1])
    try cluster.run(atMost: .seconds(15)) { cluster.calls.count == 301 }
    #expect(cluster.calls.allSatisfy { deadline...deadline + .milliseconds(3) ~= $0.deadline })
  }

  @Test func `An answer reaches a caller that was declared down meanwhile`() throws {
    let cluster = try MessageCluster(3)
    let caller = cluster.simulation.engine(at: 0).ownKey
    cluster.simulation.partitionOneWay(from: [1, 2], to: [0])
    try cluster.ask("open", of: [1])
    cluster.simulation.pause(0)
    try cluster.run(for: .seconds(8))
    #expect(cluster.simulation.engine(at: 1).status(of: caller)?.state == .down)
    cluster.simulation.healAll()
    cluster.simulation.resume(0)
    try cluster.run(atMost: .seconds(3)) { cluster.answers.map(\.text) == ["open"] }
  }

  @Test(.slow, arguments: [0, 1])
  func `A path that is offered three times its rate keeps answering`(slowNode: Int) throws {
    let cluster = try MessageCluster(1)
    var configuration = GossipConfiguration()
    configuration.messages.rateLimit = 22_000
    let slow = cluster.simulation.add(name: "node-1", configuration: configuration)
    cluster.simulation.join(slow, to: 0)
    try cluster.run(for: .seconds(1))
    let text = MessageCluster.text(size: 1_000)
    func answerCount(rate: Int, seconds: Int) throws -> Int {
      let before = cluster.answers.count
      for _ in 0..<rate * seconds {
        try cluster.call(.ask, text, to: [slowNode], by: 1 - slowNode, timeout: .seconds(1))
        try cluster.run(for: .seconds(1) / rate)
      }
      return cluster.answers.count - before
    }
    #expect(try answerCount(rate: 60, seconds: 10) >= 140)
    _ = try answerCount(rate: 10, seconds: 1)
    #expect(try answerCount(rate: 10, seconds: 3) == 30)
  }

  @Test func `A burst that takes most of its timeout loses no call`() throws {
    let cluster = try MessageCluster(2) { $0.messages.rateLimit = 22_000 }
    for number in 0..<100 {
      let timeout: Duration = number % 10 == 9 ? .milliseconds(50) : .seconds(7)
      try cluster.call(.send, MessageCluster.text(size: 1_000), to: [1], timeout: timeout)
    }
    try cluster.run(for: .seconds(7))
    #expect(cluster.answers.count == 90 && cluster.metrics(0).sendBufferSize == 0)
  }
}
