import Grapevine
import Pacing
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(1))) struct NamingTests {
  @Test func `A node is printed as its name and address`() throws {
    let node = try makeNode("web-1")
    defer { node.close() }
    #expect("\(node)" == "web-1 at \(node.address)")
  }

  @Test func `Former names do what the new ones do`() async throws {
    let node = try makeNode("web-1")
    defer { node.close() }
    let program: any FormerProgram = Program()
    try await program.run(node)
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
  }
}
