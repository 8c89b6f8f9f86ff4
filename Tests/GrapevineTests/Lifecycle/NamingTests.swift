import TestSupport
import Grapevine
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(1))) struct NamingTests {
  @Test func `A node is printed as its name and address`() throws {
    let node = try makeNode("web-1")
    defer { node.close() }
    #expect("\(node)" == "web-1 at \(node.address)")
  }

  @Test func `Deprecated names behave like their replacements`() async throws {
    let node = try makeNode("web-1")
    defer { node.close() }
    let program: any FormerProgram = Program()
    try await program.run(node)
  }

  @Test func `An error keeps the former name of a setting, and prints the current one`() {
    var configuration = Node.Configuration()
    configuration.gossip.memberTombstoneLimit = 0
    let error = #expect(throws: InvalidConfiguration.self) { try configuration.validate() }
    #expect(error?.name == "gossip.graveLimit")
    let nodeError = #expect(throws: NodeError.self) { try Node(configuration) }
    #expect(nodeError?.reason == "gossip.memberTombstoneLimit must be 1 to 16777216")
  }
}

/// Calls deprecated code without a warning, because this requirement isn't deprecated.
private protocol FormerProgram {
  func run(_ node: Node) async throws
}

private struct Program: FormerProgram {
  @available(*, deprecated)
  func run(_ node: Node) async throws {
    let version = try node.set("key", "value")
    try await node.spread()
    #expect(try await node.spread(upTo: version) == version)
    #expect(try await node.spread(timeout: .seconds(1)) == version)
    #expect(node.version(of: "web-1") == version)
    #expect(node.state == .viewer && node.peers == node.shardMembers)
    try await node.changeState(to: .participant)
    #expect(node.state == .participant && node.localMember.state == .participant)
    #expect(NodeError.Code.spreadIncomplete == .replicationIncomplete)
    #expect(NodeError.Code.replicationIncomplete.description == "spreadIncomplete")

    var former = GossipConfiguration()
    (former.graveLifetime, former.graveLimit) = (.seconds(1), 2)
    (former.loneAccuserGrace, former.cautionSpan, former.spreadLimit) = (3, 4, 5)
    #expect(former.memberTombstoneLifetime == .seconds(1) && former.memberTombstoneLimit == 2)
    #expect(former.singleSuspicionGrace == 3 && former.flapPenaltySpan == 4)
    #expect(former.replicationWaitLimit == 5)
    #expect(former.graveLifetime == .seconds(1) && former.graveLimit == 2)
    #expect((former.loneAccuserGrace, former.cautionSpan, former.spreadLimit) == (3, 4, 5))
  }
}
