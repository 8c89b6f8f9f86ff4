import TestSupport
import Grapevine
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct NamingTests {
  @Test func `A node is printed as its name and address`() throws {
    let node = try makeNode("web-1")
    defer { node.close() }
    #expect("\(node)" == "web-1 at \(node.address)")
  }
}
