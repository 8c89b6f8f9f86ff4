import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests waiting for keys.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct KeyWatchTests {
  @Test func `waiting for keys returns once the member is live and has all of them`() async throws {
    let a = try makeNode("a")
    async let ready = a.waitForKeys(["port", "role"], of: "b")
    let b = try makeNode("b")
    try b.set("port", "80")
    try await b.join([a.address.description])
    try await eventually("a has one") { a.text(of: "port", member: "b") == "80" }
    try b.set("role", "web")
    let member = try await ready
    #expect(member.id == b.id && member["role"] == Array("web".utf8))
    // The call returns immediately if the keys already exist, even for the local node.
    #expect(try await b.waitForKeys(["role"], of: "b", timeout: .zero).isSelf)
  }

  @Test func `a failed wait for keys reports what is missing or why it ended`() async throws {
    let nodes = try await makeCluster("a", "b")
    func reason(_ keys: Set<String>, _ name: String) async -> String? {
      let error = await #expect(throws: NodeError.self) {
        try await nodes[0].waitForKeys(keys, of: name, timeout: .milliseconds(1))
      }
      #expect(error?.code == .keysMissing && error?.value == name)
      return error?.reason
    }
    #expect(await reason(["y", "x"], "b")?.hasSuffix("no value for: x, y") == true)
    #expect(await reason([], "c")?.hasSuffix("no member of that name is known") == true)
    let own = await #expect(throws: NodeError.self) {
      try await nodes[0].waitForKeys(["x"], of: "a", timeout: .seconds(Int64.max))
    }
    #expect(own?.reason.hasPrefix("of this node itself") == true)
    let longest = Task {
      try await nodes[0].waitForKeys(["x"], of: "b", timeout: .seconds(Int64.max))
    }
    longest.cancel()
    #expect(await #expect(throws: NodeError.self) { try await longest.value }?.code == .cancelled)
    try await nodes[1].leave()
    try await eventually("a knows") { nodes[0].member(named: "b")?.hasLeft == true }
    #expect(await reason([], "b")?.hasSuffix("it has left") == true)
    let task = Task { try await nodes[0].waitForKeys(["x"], of: "d") }
    task.cancel()
    #expect(await #expect(throws: NodeError.self) { try await task.value }?.code == .cancelled)
    let waiting = Task { try await nodes[0].waitForKeys(["x"], of: "d") }
    await Task.yield()
    nodes[0].close()
    #expect(await #expect(throws: NodeError.self) { try await waiting.value }?.code == .closed)
  }
}
