import GrapevineCore
import GrapevineSimulation
import Pacing
import Testing

@Suite(.computing) struct BroadcastTests {
  @Test func `A broadcast takes two hops, three packets a member, and then silence`() throws {
    let post = try Post(20)
    try post.broadcast(["hello"])
    try post.run(for: .microseconds(2_100))
    #expect((0..<20).allSatisfy { post[$0] == ["hello"] })
    try post.run(for: .seconds(32))
    let metrics = (0..<20).map(post.metrics)
    #expect(metrics.reduce(0) { $0 + $1.packetsOut } == 3 * 19)
    #expect(metrics.allSatisfy { $0.sendBufferSize + $0.receiveBufferSize == 0 })
  }

  @Test(.slow, arguments: 1...3 as ClosedRange<UInt64>)
  func `Lost, repeated and reordered packets change nothing`(seed: UInt64) throws {
    let post = try Post(12, seed: seed)
    post.simulation.conditions.loss = .percent(25)
    post.simulation.conditions.duplication = .percent(20)
    post.simulation.conditions.reordering = .percent(20)
    let texts = Post.numbers(0..<300) + ["", Post.text(size: 9_000), "last"]
    try post.broadcast(texts)
    try post.run(for: .seconds(3))
    #expect((0..<12).allSatisfy { post[$0] == texts })
  }

  @Test(
    .slow,
    arguments: [(20, ["0", "1", "2", "3"]), (40, ["0", "-2", "3"]), (700, ["0", "-2", "3"])]
  )
  func `A member that was cut off gets or counts everything`(seconds: Int, got: [String]) throws {
    let post = try Post(3)
    try post.broadcast(["0"])
    try post.run(for: .seconds(1))
    post.simulation.isolate([2])
    try post.broadcast(["1", "2"])
    try post.run(for: .seconds(seconds))
    post.simulation.healAll()
    try post.run(for: .seconds(9))
    #expect(post[2] == got.dropLast())
    try post.broadcast(["3"])
    try post.run(for: .seconds(1))
    #expect(post[2] == got)
  }

  @Test func `A topic that began and ended during a cut is counted`() throws {
    let post = try Post(3)
    post.simulation.isolate([2])
    try post.broadcast(Post.numbers(0..<7))
    try post.run(for: .seconds(45))
    post.simulation.healAll()
    try post.run(for: .seconds(9))
    #expect(post[2] == ["-7"])
  }

  @Test func `A newcomer gets what is sent after it joined, before the sender knows it`() throws {
    let post = try Post(3)
    try post.broadcast(["before"])
    try post.run(for: .seconds(1))
    let newcomer = post.simulation.add(name: "new")
    post.simulation.isolate([0])
    post.simulation.join(newcomer, to: 1)
    try post.run(for: .milliseconds(50))
    #expect(post.simulation.member(named: "new", at: 0) == nil)
    try post.broadcast(["after"])
    post.simulation.healAll()
    try post.run(for: .seconds(3))
    #expect(post[newcomer] == ["after"])
  }

  @Test func `All get what one got of a sender that crashed`() throws {
    let post = try Post(14) { $0.pushFanout = 16 }
    post.simulation.partition([0], from: Array(2..<14))
    try post.broadcast(["last words"])
    try post.run(for: .milliseconds(5))
    post.simulation.crash(0)
    #expect(post[2].isEmpty)
    try post.run(for: .seconds(6))
    #expect((1..<14).allSatisfy { post[$0] == ["last words"] })
  }

  @Test(.slow) func `A member that wakes up late doesn't bring a gone sender's broadcasts back`()
    throws
  {
    let post = try Post(3)
    try post.broadcast(["once"])
    try post.run(for: .seconds(1))
    post.simulation.pause(2)
    post.simulation.leave(0)
    try post.run(for: .seconds(700))
    post.simulation.resume(2)
    try post.run(for: .seconds(100))
    #expect(post[1] == ["once"] && post[2] == ["once"])
  }

  @Test func `A noisy topic delays neither another topic nor state`() throws {
    let post = try Post(4) { $0.messages.rateLimit = 300_000 }
    post.simulation.conditions.nodeBandwidth = 1_000_000
    try post.broadcast(Array(repeating: Post.text(size: 50_000), count: 20), on: "noisy")
    try post.run(for: .milliseconds(200))
    try post.broadcast(["quiet"])
    try post.simulation.set(0, "key", "value")
    try post.run(for: .milliseconds(10))
    for node in 1..<4 {
      #expect(post[node] == ["quiet"])
      #expect(post.simulation.engine(at: node).entry("key", of: "node-0") != nil)
    }
  }

  @Test func `A crashed member holds back the others for a moment only`() throws {
    let post = try Post(4)
    post.simulation.crash(3)
    try post.broadcast([Post.text(size: 200_000)])
    try post.run(atMost: .milliseconds(400)) { post[1].count + post[2].count == 2 }
  }

  /// The network drops either all datagrams or only the large ones.
  @Test(arguments: [0, 600]) func `Messages pass where packets don't`(sizeLimit: Int) throws {
    let post = try Post(3)
    post.simulation.conditions.datagramSizeLimit = sizeLimit
    let text = Post.text(size: 5_000)
    try post.broadcast([text])
    try post.ask(text, of: [1])
    try post.run(atMost: .seconds(3)) { post[2] == [text] && post.answers.map(\.text) == [text] }
  }

  @Test func `Two members that can't talk use a third`() throws {
    let post = try Post(5)
    post.simulation.partition([0], from: [1])
    let text = Post.text(size: 100_000)
    try post.broadcast(["all"])
    try post.ask(text, of: [1])
    try post.run(atMost: .seconds(1)) { post[1] == ["all"] && post.answers.map(\.text) == [text] }
    try post.ask("the way is known now", of: [1])
    try post.run(atMost: .milliseconds(5)) { post.answers.count == 2 }
  }

  @Test func `A small call travels in packets, a large one over a stream`() throws {
    let post = try Post(2)
    let before = post.simulation.traffic(of: 0).streamBytesOut
    try post.ask("small", of: [1])
    try post.run(atMost: .milliseconds(3)) { post.answers.count == 1 }
    #expect(post.simulation.traffic(of: 0).streamBytesOut == before)
    try post.ask(Post.text(size: 500_000), of: [1])
    try post.run(atMost: .milliseconds(200)) { post.answers.count == 2 }
    #expect(post.simulation.traffic(of: 0).streamBytesOut - before > 350_000)
    try post.run(for: .seconds(2))
    #expect(post.simulation.engine(at: 0).holdings.streams == 0)
  }

  @Test(.slow) func `A call ends for a member that crashes, and its channels are forgotten`() throws
  {
    let post = try Post(3)
    post.simulation.crash(2)
    try post.ask("?", of: [0, 1, 2])
    try post.run(atMost: .seconds(4)) { !post.failures.isEmpty }
    #expect(post.failures.map(\.reason) == [.down])
    #expect(post.answers.map(\.sender.name) == ["node-0", "node-1"])
    try post.run(for: .seconds(620))
    #expect(post.metrics(0).channelCount + post.metrics(1).channelCount == 0)
  }
}
