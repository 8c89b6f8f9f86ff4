import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests when `join` returns, and what continues in the background afterward.
///
/// Connections to silent peers time out only after ten minutes.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct JoinReturnTests {
  private func makePatientNode(
    _ name: String,
    _ adjust: (inout Node.Configuration) -> Void = { _ in }
  ) throws -> Node {
    try makeNode(name) {
      $0.gossip.streamTimeout = .seconds(600)
      adjust(&$0)
    }
  }

  @Test
  func `A join returns shortly after its first success, without waiting for a silent address`()
    async throws
  {
    let silent = FakePeer(.silent)
    let names = NameServer()
    let loop = try names.makeLoop()
    let nodes = try ["a", "b"].map { try makeNode($0) }
    names.set("pods.test", [try #require(Endpoint(silent.address)), nodes[0].address])
    let new = try makePatientNode("new") { $0.loop = loop }
    let start = ContinuousClock.now
    let addresses = [nodes[1].address.description, silent.address, "pods.test:7000"]
    // The result lists all members joined during the grace period, in the order of the addresses.
    #expect(try await new.join(addresses, until: 2) == ["b", "a"])
    #expect(start.duration(to: .now) >= Node.joinGracePeriod)
  }

  @Test func `A join keeps trying the remaining addresses after it returns`() async throws {
    let gate = Gate()
    let late = try makeNode("late")
    let address = late.address
    let loop = try Node.Loop(
      resolver: Resolver { _, _ in
        gate.pass()
        return .success([address])
      }
    )
    let seed = try makeNode("seed")
    let new = try makePatientNode("new") { $0.loop = loop }
    #expect(try await new.join(["late.test:7000", seed.address.description]) == ["seed"])
    #expect(new.memberCount == 2)
    gate.open()
    try await eventually("it joins the other too") { new.member(named: "late")?.isLive == true }
  }

  @Test func `An address that fails after the join has returned is logged`() async throws {
    let silent = FakePeer(.silent)
    let sink = RecordingSink()
    let seed = try makeNode("seed")
    let new = try makePatientNode("new") { $0.logSink = sink }
    #expect(try await new.join([silent.address, seed.address.description]) == ["seed"])
    let gate = Gate()
    defer { gate.open() }
    try NativeThread.start(name: "strange") {
      silent.answer(with: Array("HTTP/1.1 400 Bad Request\r\n\r\n".utf8), keepingOpenUntil: gate)
    }
    try await eventually("it is told") { !sink.records("could not join").isEmpty }
    let fields = sink.records("could not join").flatMap(\.fields).map(\.value)
    #expect(fields == [silent.address, "\(JoinFailure.notGrapevine)"])
  }

  @Test func `Background join attempts don't retain the node and end with it`() async throws {
    let silent = FakePeer(.silent)
    let sink = RecordingSink()
    let seed = try makeNode("seed")
    weak var runtime: NodeRuntime?
    do {
      let new = try makeMortalNode("new") {
        $0.gossip.streamTimeout = .seconds(600)
        $0.logSink = sink
      }
      runtime = new.runtime
      #expect(try await new.join([silent.address, seed.address.description]) == ["seed"])
    }
    try await eventually("it is closed") { !sink.records("closed").isEmpty }
    try await eventually("nothing is left of it") { runtime == nil }
    #expect(sink.records("could not join").isEmpty)
  }

  @Test func `Leaving cancels background join attempts`() async throws {
    let silent = FakePeer(.silent)
    let sink = RecordingSink()
    let seed = try makeNode("seed")
    let new = try makePatientNode("new") { $0.logSink = sink }
    #expect(try await new.join([silent.address, seed.address.description]) == ["seed"])
    try await eventually("only the attempt has a stream") { new.holdings.streams == 1 }
    try await new.leave()
    try await eventually("no stream is left") { new.holdings.streams == 0 }
    #expect(sink.records("could not join").isEmpty)
  }
}

/// Tests how a cluster's first node starts from the same address list as all other nodes.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct FirstNodeTests {
  @Test func `The first node starts alone from the shared address list and finds the next one`()
    async throws
  {
    let sink = RecordingSink()
    let addresses = ["127.0.0.41:7000", "127.0.0.42:7000", "no-such-host.invalid"]
    let loop = try NameServer().makeLoop()
    let first = try makeNode("first") {
      $0.loop = loop
      $0.bind = addresses[0]
      $0.logSink = sink
    }
    #expect(try await first.join(addresses) == [])
    try await eventually("it says that it is alone") { !sink.records("no other node").isEmpty }
    let record = try #require(sink.records("no other node").first)
    #expect(record.level == .warning && record.message.contains("keeps trying"))
    let text = try #require(record.fields.first).value
    #expect(text.contains("127.0.0.42:7000: nothing listens there; no-such-host.invalid: "))
    #expect(sink.records("could not join").isEmpty)
    // The second node never calls `join`; the first node's retries find it.
    let second = try makeNode("second") { $0.bind = addresses[1] }
    try await eventually("they find each other") {
      first.liveMemberCount == 2 && second.liveMemberCount == 2
    }
  }

  @Test(.ipv6, arguments: ["127.0.0.1", "127.0.0.43", "localhost", "[::1]"])
  func `A node recognizes its own address in any notation`(host: String) async throws {
    let closed = FakePeer(.closed)
    let node = try makeNode { $0.bind = ":0" }
    let addresses = [closed.address, "\(host):\(node.address.port)"]
    #expect(try await node.join(addresses) == [])
    #expect(node.memberCount == 1)
  }

  @Test func `A node doesn't start alone if a peer rejects its label`() async throws {
    let other = try makeNode("other") { $0.gossip.label = "other" }
    let node = try makeNode("node")
    let error = await #expect(throws: NodeError.self) {
      try await node.join([node.address.description, other.address.description])
    }
    #expect(error?.failures.map(\.reason) == [.notJoined(.wrongLabel)])
  }

  @Test func `A node doesn't start alone if a peer is at its member limit`() async throws {
    let others = try await makeCluster("a", "b") { $0.gossip.memberLimit = 2 }
    let node = try makeNode("node")
    let error = await #expect(throws: NodeError.self) {
      try await node.join([node.address.description, others[0].address.description])
    }
    #expect(error?.code == .joinFailed && error?.failures.map(\.memberLimit) == [2])
  }

  @Test func `A node doesn't start a new cluster if an address is malformed`() async throws {
    let node = try makeNode()
    let error = await #expect(throws: NodeError.self) {
      try await node.join([node.address.description, "no address"])
    }
    #expect(error?.failures.map(\.reason) == [.malformed(rule: PeerAddress.rule)])
  }
}
