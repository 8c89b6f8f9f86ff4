import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

/// Tests that a call to the others doesn't succeed just because the node knows of nobody.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct AloneTests {
  private let network: MemoryNetwork = MemoryNetwork()
  private let brief: Duration = .milliseconds(100)

  private func settings(_ host: Int) -> Node.Configuration {
    var configuration = Node.Configuration(
      name: "n\(host)",
      bind: "10.0.0.\(host):7000",
      seedAddresses: ["10.0.0.1:7000"]
    )
    configuration.use(network)
    configuration.logSink = nil
    tolerateStalls(&configuration)
    return configuration
  }

  private func start(_ host: Int) throws -> Node { try makeNode { $0 = settings(host) } }

  private func code(of call: () async throws -> Any) async -> NodeError.Code? {
    do {
      _ = try await call()
      return nil
    } catch {
      return (error as? NodeError)?.code
    }
  }

  /// Starts a cluster, and returns its last node once that has lost all others to silence.
  private func cutOffLast(of count: Int) async throws -> Node {
    let nodes = try (1...count).map { host in
      try makeNode {
        $0 = settings(host)
        detectSilenceQuickly(&$0)
      }
    }
    for node in nodes { try await node.waitForSize(count) }
    try network.cut(["10.0.0.\(count)"])
    try await eventually("it is alone") { nodes[count - 1].liveMemberCount == 1 }
    return nodes[count - 1]
  }

  @Test func `A short program's broadcast reaches even a lone seed`() async throws {
    let messages = try start(1).messages("t")
    try await withNode(settings(2), drain: .zero) { try $0.broadcast("t", "early") }
    #expect(await messages.texts(1) == ["early"])
  }

  @Test func `Calls right after the start wait for the seeds`() async throws {
    let seed = try start(1)
    try seed.answer("t") { $0.text }
    let inbox = try seed.messages("t")
    #expect(try await start(2).ask("t", "a", to: .having("none"), timeout: endless).asked.isEmpty)
    #expect(try await start(3).ask("t", "b", to: .others, timeout: endless).texts == ["b"])
    async let texts = inbox.texts(1)
    try await start(4).send("t", "c", to: "n1", timeout: endless)
    #expect(await texts == ["c"])
    let writer = try start(5)
    try await writer.waitForReplication(of: writer.set("key", "value"), timeout: endless)
    #expect(seed.text(of: "key", member: "n5") == "value")
  }

  @Test func `A call waits for a seed that starts late`() async throws {
    let node = try start(2)
    try await node.waitForSeeds()
    async let answers = node.ask("t", "", to: .others, timeout: endless)
    _ = try start(1)
    #expect(try await answers.asked.map(\.name) == ["n1"])
  }

  @Test func `A cluster of one succeeds`() async throws {
    try await withNode(settings(1)) { node in
      try await node.broadcast("t", "", timeout: endless)
      try await node.waitForReplication(of: node.set("key", "value"), timeout: endless)
      #expect(try await node.ask("t", "", to: .others, timeout: endless).asked.isEmpty)
      #expect(await code { try await node.send("t", "", to: "n2") } == .unknownMember)
    }
  }

  @Test(arguments: [false, true])
  func `A node without its seeds or its members fails`(hadMembers: Bool) async throws {
    let node = hadMembers ? try await cutOffLast(of: 3) : try start(2)
    #expect(await code { try await node.broadcast("t", "", timeout: brief) } == .unreached)
    #expect(await code { try await node.ask("t", "", timeout: brief) } == .unreached)
    try node.set("key", "value")
    #expect(
      await code { try await node.waitForReplication(timeout: brief) } == .replicationIncomplete
    )
    try node.broadcast("t", "")
    #expect(await code { try await node.leave() } == .unreached)
  }

  @Test func `A map opens without most seeds only once they are given up`() async throws {
    try network.cut(["10.0.0.2", "10.0.0.3"])
    let nodes = try [2, 3].map { host in
      try makeNode {
        $0 = settings(host)
        $0.seedAddresses = (1...5).map { "10.0.0.\($0):7000" }
      }
    }
    let key = ClusterKey<Int>("m")
    try await nodes[0].waitForSize(2)
    try await nodes[0].waitForSeeds()
    #expect(await code { try await nodes[0].sharedMap(key, timeout: brief) } == .unreached)
    try await nodes[0].abandonMissingVoters()
    try await nodes[0].sharedMap(key, timeout: endless).set("a", 1, timeout: endless)
    #expect(try await nodes[1].sharedMap(key, timeout: endless).current["a"] == 1)
  }

  @Test func `withNode throws only if a broadcast is lost`() async throws {
    _ = try await withNode(settings(2)) { try $0.set("key", "value") }
    #expect(
      await code { try await withNode(settings(3)) { try $0.broadcast("t", "") } } == .unreached
    )
  }

  @Test func `The survivor of a pair goes on, but confirms no write`() async throws {
    let node = try await cutOffLast(of: 2)
    try await node.broadcast("t", "", timeout: brief)
    let answers = try await node.ask("t", "", to: .others)
    #expect(await answers.texts.isEmpty && answers.unanswered.map(\.reason) == [.down])
    try node.set("key", "value")
    #expect(
      await code { try await node.waitForReplication(timeout: brief) } == .replicationIncomplete
    )
    async let version = node.waitForReplication(timeout: endless)
    network.healAll()
    #expect(try await version > 0)
  }
}
