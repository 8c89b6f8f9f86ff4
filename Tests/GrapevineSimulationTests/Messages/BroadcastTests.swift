import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.computing) struct BroadcastTests {
  @Test func `A sender that resumes after a long pause soon repairs a lost broadcast`() throws {
    let cluster = try MessageCluster(2) { $0.memberExpiry = .seconds(600) }
    try cluster.broadcast(["first"], on: "other")
    try cluster.run(for: .seconds(1))
    let cut = cluster.simulation.isolate([1])
    try cluster.broadcast(["lost"])
    try cluster.run(for: .milliseconds(100))
    cluster.simulation.pause(0)
    try cluster.run(for: .seconds(60))
    cluster.simulation.resume(0)
    try cluster.run(for: .milliseconds(100))
    cluster.simulation.heal(cut)
    try cluster.run(atMost: .seconds(5)) { cluster[1] == ["first", "-1"] }
  }

  @Test func `A broadcast arrives in two hops and costs two packets per member in total`() throws {
    let cluster = try MessageCluster(20)
    try cluster.broadcast(["hello"])
    try cluster.run(for: .microseconds(2_100))
    #expect((0..<20).allSatisfy { cluster[$0] == ["hello"] })
    try cluster.run(for: .seconds(32))
    let metrics = (0..<20).map(cluster.metrics)
    #expect(metrics.reduce(0) { $0 + $1.packetsOut } == 2 * 19)
    #expect(metrics.allSatisfy { $0.sendBufferSize + $0.receiveBufferSize == 0 })
  }

  @Test(.slow, arguments: 1...3 as ClosedRange<UInt64>)
  func `Broadcasts arrive once and in order despite loss, duplication and reordering`(seed: UInt64)
    throws
  {
    let cluster = try MessageCluster(12, seed: seed)
    cluster.simulation.conditions.loss = .percent(25)
    cluster.simulation.conditions.duplication = .percent(20)
    cluster.simulation.conditions.reordering = .percent(20)
    let texts = MessageCluster.numbers(0..<300) + ["", MessageCluster.text(size: 9_000), "last"]
    try cluster.broadcast(texts)
    try cluster.run(for: .seconds(3))
    #expect((0..<12).allSatisfy { cluster[$0] == texts })
  }

  @Test(
    .slow,
    arguments: [(20, ["0", "1", "2", "3"]), (40, ["0", "-2", "3"]), (700, ["0", "-2", "3"])]
  )
  func `After a partition, a member receives each broadcast or counts it as missed`(
    seconds: Int,
    got: [String]
  ) throws {
    let cluster = try MessageCluster(3)
    try cluster.broadcast(["0"])
    try cluster.run(for: .seconds(1))
    cluster.simulation.isolate([2])
    try cluster.broadcast(["1", "2"])
    try cluster.run(for: .seconds(seconds))
    cluster.simulation.healAll()
    try cluster.run(for: .seconds(9))
    #expect(cluster[2] == got.dropLast())
    try cluster.broadcast(["3"])
    try cluster.run(for: .seconds(1))
    #expect(cluster[2] == got)
  }

  @Test func `Broadcasts on a topic that was active only during a partition count as missed`()
    throws
  {
    let cluster = try MessageCluster(3)
    cluster.simulation.isolate([2])
    try cluster.broadcast(MessageCluster.numbers(0..<7))
    try cluster.run(for: .seconds(45))
    cluster.simulation.healAll()
    try cluster.run(for: .seconds(9))
    #expect(cluster[2] == ["-7"])
  }

  @Test func `A new member gets a broadcast sent after it joined but before the sender knew of it`()
    throws
  {
    let cluster = try MessageCluster(3)
    try cluster.broadcast(["before"])
    try cluster.run(for: .seconds(1))
    let newcomer = cluster.simulation.add(name: "new")
    cluster.simulation.isolate([0])
    cluster.simulation.join(newcomer, to: 1)
    try cluster.run(for: .milliseconds(50))
    #expect(cluster.simulation.member(named: "new", at: 0) == nil)
    try cluster.broadcast(["after"])
    cluster.simulation.healAll()
    try cluster.run(for: .seconds(3))
    #expect(cluster[newcomer] == ["after"])
  }

  @Test func `If one member received a crashed sender's broadcast, all members receive it`() throws
  {
    let cluster = try MessageCluster(14) { $0.pushFanout = 16 }
    cluster.simulation.partition([0], from: Array(2..<14))
    try cluster.broadcast(["last words"])
    try cluster.run(for: .milliseconds(5))
    cluster.simulation.crash(0)
    #expect(cluster[2].isEmpty)
    try cluster.run(for: .seconds(6))
    #expect((1..<14).allSatisfy { cluster[$0] == ["last words"] })
  }

  @Test(.slow) func `A member that resumes late doesn't replay a departed sender's broadcasts`()
    throws
  {
    let cluster = try MessageCluster(3)
    try cluster.broadcast(["once"])
    try cluster.run(for: .seconds(1))
    cluster.simulation.pause(2)
    cluster.simulation.leave(0)
    try cluster.run(for: .seconds(700))
    cluster.simulation.resume(2)
    try cluster.run(for: .seconds(100))
    #expect(cluster[1] == ["once"] && cluster[2] == ["once"])
  }

  @Test func `A busy topic delays neither other topics nor state replication`() throws {
    let cluster = try MessageCluster(4) { $0.messages.rateLimit = 300_000 }
    cluster.simulation.conditions.nodeBandwidth = 1_000_000
    try cluster.broadcast(
      Array(repeating: MessageCluster.text(size: 50_000), count: 20),
      on: "noisy"
    )
    try cluster.run(for: .milliseconds(200))
    try cluster.broadcast(["quiet"])
    try cluster.simulation.set(0, "key", "value")
    try cluster.run(for: .milliseconds(10))
    for node in 1..<4 {
      #expect(cluster[node] == ["quiet"])
      #expect(cluster.simulation.engine(at: node).entry("key", of: "node-0") != nil)
    }
  }

  @Test func `A crashed member delays delivery to the others only briefly`() throws {
    let cluster = try MessageCluster(4)
    cluster.simulation.crash(3)
    try cluster.broadcast([MessageCluster.text(size: 200_000)])
    try cluster.run(atMost: .milliseconds(400)) { cluster[1].count + cluster[2].count == 2 }
  }

  /// The network drops either all datagrams or only the large ones.
  @Test(arguments: [0, 600]) func `Messages arrive even if UDP is blocked`(sizeLimit: Int) throws {
    let cluster = try MessageCluster(3)
    cluster.simulation.conditions.datagramSizeLimit = sizeLimit
    let text = MessageCluster.text(size: 5_000)
    try cluster.broadcast([text])
    try cluster.ask(text, of: [1])
    try cluster.run(atMost: .seconds(3)) {
      cluster[2] == [text] && cluster.answers.map(\.text) == [text]
    }
  }

  @Test func `Two members with no direct route exchange messages through a relay`() throws {
    let cluster = try MessageCluster(5)
    cluster.simulation.partition([0], from: [1])
    let text = MessageCluster.text(size: 100_000)
    try cluster.broadcast(["all"])
    try cluster.ask(text, of: [1])
    try cluster.run(atMost: .seconds(1)) {
      cluster[1] == ["all"] && cluster.answers.map(\.text) == [text]
    }
    try cluster.ask("the way is known now", of: [1])
    try cluster.run(atMost: .milliseconds(5)) { cluster.answers.count == 2 }
  }

  @Test func `A small call travels in packets, a large one over a stream`() throws {
    let cluster = try MessageCluster(2)
    let before = cluster.simulation.traffic(of: 0).streamBytesOut
    try cluster.ask("small", of: [1])
    try cluster.run(atMost: .milliseconds(3)) { cluster.answers.count == 1 }
    #expect(cluster.simulation.traffic(of: 0).streamBytesOut == before)
    try cluster.ask(MessageCluster.text(size: 500_000), of: [1])
    try cluster.run(atMost: .milliseconds(200)) { cluster.answers.count == 2 }
    #expect(cluster.simulation.traffic(of: 0).streamBytesOut - before > 350_000)
    try cluster.run(for: .seconds(2))
    #expect(cluster.simulation.engine(at: 0).resourceUsage.streams == 0)
  }

  @Test(.slow) func `A call to a crashed member fails, and the channels are later removed`() throws
  {
    let cluster = try MessageCluster(3)
    cluster.simulation.crash(2)
    try cluster.ask("?", of: [0, 1, 2])
    try cluster.run(atMost: .seconds(4)) { !cluster.failures.isEmpty }
    #expect(cluster.failures.map(\.reason) == [.down])
    #expect(cluster.answers.map(\.sender.name) == ["node-0", "node-1"])
    try cluster.run(for: .seconds(620))
    #expect(cluster.metrics(0).channelCount + cluster.metrics(1).channelCount == 0)
  }

  @Test func `a stand-in keeps polling a member that has only asked where to start`() throws {
    let cluster = try MessageCluster(2) { $0.messages.retention = .seconds(1) }
    let simulation = cluster.simulation
    var configuration = GossipConfiguration()
    configuration.messages.retention = .seconds(100)
    simulation.add(name: "node-2", configuration: configuration)
    simulation.join(2, to: 1)
    try cluster.run(for: .seconds(2))
    func restartSender(generation: UInt64) throws {
      simulation.crash(0, .process)
      simulation.restart(0, generation: generation)
      simulation.join(0, to: 1)
      try cluster.run(for: .seconds(5))
    }
    simulation.pause(2)
    try restartSender(generation: 1_000_000)
    try cluster.broadcast(["a"])
    try cluster.run(for: .seconds(1))
    try restartSender(generation: 2_000_000)
    simulation.resume(2)
    // Node 2 never knew the sender, so it believes the loss only after its own retention period.
    try cluster.run(atMost: .seconds(110)) { cluster[2] == ["-1"] }
  }
}
