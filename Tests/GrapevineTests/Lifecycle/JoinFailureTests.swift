import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct JoinFailureTests {
  /// Starts a node for which no host name resolves.
  private func makeNodeWithoutDNS() throws -> Node {
    let loop = try NameServer().makeLoop()
    return try makeNode { $0.loop = loop }
  }

  @Test func `Joining a closed port fails as refused`() async throws {
    let peer = FakePeer(.closed)
    let node = try makeNode()
    let failure = try await onlyFailure(of: node, joining: peer.address)
    #expect(failure.address == peer.address)
    #expect(failure.endpoint?.description == peer.address)
    #expect(failure.reason == .notJoined(.refused))
  }

  @Test func `Joining a port that never answers fails after the stream timeout`() async throws {
    let peer = FakePeer(.silent)
    let node = try makeNode { $0.gossip.streamTimeout = .milliseconds(100) }
    let start = ContinuousClock.now
    let failure = try await onlyFailure(of: node, joining: peer.address)
    #expect(failure.reason == .notJoined(.timedOut))
    #expect(start.duration(to: .now) >= .milliseconds(100))
  }

  @Test(arguments: ["HTTP/1.1 400 Bad Request\r\n\r\n", "\0\0\0\0\0\0\0\0", "\u{ff}\u{7f}garbage"])
  func `A port that answers garbage is reported as not being a Grapevine node`(_ answer: String)
    async throws
  {
    let peer = FakePeer(.silent)
    let gate = Gate()
    defer { gate.open() }
    try NativeThread.start(name: "strange") {
      peer.answer(with: Array(answer.utf8), keepingOpenUntil: gate)
    }
    let node = try makeNode()
    let failure = try await onlyFailure(of: node, joining: peer.address)
    #expect(failure.reason == .notJoined(.notGrapevine))
  }

  @Test func `A host name that doesn't resolve is named in the error`() async throws {
    let failure = try await onlyFailure(of: makeNodeWithoutDNS(), joining: "no-such-host.invalid")
    #expect(failure.address == "no-such-host.invalid")
    #expect(failure.endpoint == nil)
    guard case .unresolved = failure.reason else {
      Issue.record("\(failure)")
      return
    }
  }

  @Test func `A malformed address is named in the error`() async throws {
    let failure = try await onlyFailure(of: try makeNode(), joining: "not an address")
    #expect(failure.address == "not an address")
    #expect(failure.endpoint == nil)
    #expect(failure.reason == .malformed(rule: PeerAddress.rule))
    #expect(failure.description.contains("not an address"))
  }

  @Test func `A join succeeds if one address works and the others fail`() async throws {
    let peer = FakePeer(.closed)
    let a = try makeNode("a")
    let b = try makeNodeWithoutDNS()
    let addresses = [peer.address, "no address", a.address.description, "no-such-host.invalid"]
    #expect(try await b.join(addresses) == ["a"])
  }

  @Test func `If all addresses fail, the error lists each of them`() async throws {
    let peer = FakePeer(.closed)
    let node = try makeNodeWithoutDNS()
    let addresses = ["no address", peer.address, "no-such-host.invalid"]
    let error = await #expect(throws: NodeError.self) { try await node.join(addresses) }
    #expect(error?.code == .joinFailed)
    #expect(error?.failures.map(\.address) == addresses)
    for address in addresses { #expect(error?.description.contains(address) == true) }
  }

  @Test func `A timeout ends a join, which still succeeds if one address was joined`() async throws
  {
    let peer = FakePeer(.silent)
    let a = try makeNode("a")
    let b = try makeNode("b")
    let error = await #expect(throws: NodeError.self) {
      try await b.join([peer.address], timeout: .milliseconds(50))
    }
    #expect(error?.code == .joinFailed)
    #expect(error?.failures.map(\.reason) == [.deadlinePassed])
    let addresses = [peer.address, a.address.description]
    // The timeout is shorter than the grace period. After a stall, it ends both attempts.
    var names: [String]?
    while names == nil {
      do {
        names = try await b.join(addresses, timeout: .milliseconds(200))
      } catch {
        try #require(error.failures.map(\.reason) == [.deadlinePassed, .deadlinePassed])
      }
    }
    #expect(names == ["a"])
  }

  @Test func `Cancelling the task ends a pending join`() async throws {
    let peer = FakePeer(.silent)
    let node = try makeNode()
    let task = Task { try await node.join([peer.address]) }
    try await eventually("the stream is opened") { node.metrics.streamsOut > 0 }
    task.cancel()
    let error = await #expect(throws: NodeError.self) { try await task.value }
    #expect(error?.code == .cancelled)
    try node.set("still", "working")
  }

  @Test func `Closing the node ends a pending join`() async throws {
    let peer = FakePeer(.silent)
    let node = try makeNode()
    let task = Task { try await node.join([peer.address]) }
    try await eventually("the stream is opened") { node.metrics.streamsOut > 0 }
    node.close()
    let error = await #expect(throws: NodeError.self) { try await task.value }
    #expect(error?.code == .closed)
  }

  private func onlyFailure(of node: Node, joining address: String) async throws -> AddressFailure {
    let error = await #expect(throws: NodeError.self) { try await node.join([address]) }
    #expect(error?.code == .joinFailed)
    #expect(error?.value == address)
    #expect(error?.failures.count == 1)
    try node.set("still", "working")
    return try #require(error?.failures.first)
  }
}
