import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct ReplicationTests {
  private func keepClosedMembersLive(_ configuration: inout Node.Configuration) {
    configuration.gossip.interval = .seconds(30)
    configuration.gossip.fastDetection = false
  }

  @Test func `A replication wait returns immediately on a node without peers`() async throws {
    let node = try makeNode()
    let version = try node.set("key", "value")
    #expect(try await node.waitForReplication(timeout: endless) == version)
  }

  @Test func `A replication wait returns once all members have the version`() async throws {
    let nodes = try await makeCluster("a", "b", "c", "d")
    for index in 0..<20 {
      let version = try nodes[3].set("key", "\(index)")
      #expect(try await nodes[3].waitForReplication(of: version, timeout: endless) == version)
      for node in nodes { #expect(try #require(node.stateVersion(ofMember: "d")) >= version) }
    }
  }

  @Test func `A wait without a version covers all earlier writes`() async throws {
    let nodes = try await makeCluster("a", "b")
    // The value is too large for packets, so it is sent over TCP.
    let value = [UInt8](repeating: 7, count: 400_000)
    let version = try nodes[1].set("large", value)
    #expect(try await nodes[1].waitForReplication(timeout: endless) == version)
    #expect(nodes[0].value(of: "large", member: "b") == value)
  }

  @Test func `Concurrent waits each return their own version`() async throws {
    let nodes = try await makeCluster("a", "b", "c")
    let versions = try (0..<8).map { try nodes[2].set("key", "\($0)") }
    try await withThrowingTaskGroup(of: Version.self) { group in
      for version in versions {
        group.addTask { try await nodes[2].waitForReplication(of: version, timeout: endless) }
      }
      var done: [Version] = []
      for try await version in group { done.append(version) }
      #expect(done.sorted() == versions)
    }
  }

  @Test func `A replication wait succeeds despite packet loss`() async throws {
    let nodes = try await makeCluster("a", "b", "c", "d") {
      $0.sendLoss = SendLoss(rate: 0.25, seed: 1)
    }
    for index in 0..<5 {
      let version = try nodes[0].set("key", "\(index)")
      try await nodes[0].waitForReplication(timeout: endless)
      for node in nodes { #expect(try #require(node.stateVersion(ofMember: "a")) >= version) }
    }
  }

  @Test func `A timed-out wait names the members that didn't answer`() async throws {
    let nodes = try await makeCluster("a", "b", "c") { keepClosedMembersLive(&$0) }
    let silent = nodes[0].id
    nodes[0].close()
    let version = try nodes[2].set("key", "value")
    // After a stall, the healthy member misses the timeout too.
    var error: NodeError?
    repeat {
      error = await #expect(throws: NodeError.self) {
        try await nodes[2].waitForReplication(timeout: .milliseconds(100))
      }
    } while error?.members.contains(nodes[1].id) == true && !Task.isCancelled
    #expect(error?.code == .replicationIncomplete)
    #expect(error?.members == [silent])
    #expect(error?.value == "\(version)")
    #expect(error?.reason.contains("a#") == true)
  }

  @Test func `A replication wait ignores members that go down`() async throws {
    let nodes = try await makeCluster("a", "b", "c")
    try await waitForLivenessConnections(of: nodes[1...])
    nodes[0].fallSilent()
    let version = try nodes[2].set("key", "value")
    async let replicated = nodes[2].waitForReplication(timeout: endless)
    try await eventually("it asks") { nodes[2].metrics.requestsOut > 0 }
    nodes[0].close()
    #expect(try await replicated == version)
    #expect(nodes[1].stateVersion(ofMember: "c") == version)
  }

  @Test func `A wait beyond the limit on concurrent waits fails as busy`() async throws {
    let nodes = try await makeCluster("a", "b") {
      keepClosedMembersLive(&$0)
      $0.gossip.replicationWaitLimit = 2
    }
    nodes[0].close()
    try nodes[1].set("key", "value")
    let waiting = (0..<2).map { _ in
      Task { try await nodes[1].waitForReplication(timeout: endless) }
    }
    try await eventually("both wait") {
      nodes[1].runtime.inspectEngine { engine, _ in engine.replicationWaitCount } == 2
    }
    let error = await #expect(throws: NodeError.self) { try await nodes[1].waitForReplication() }
    #expect(error?.code == .busy && error?.value == "1")
    #expect(error?.reason.contains("gossip.replicationWaitLimit") == true)
    waiting[0].cancel()
    _ = try? await waiting[0].value
    let late = await #expect(throws: NodeError.self) {
      try await nodes[1].waitForReplication(timeout: .milliseconds(10))
    }
    #expect(late?.code == .replicationIncomplete)
    waiting[1].cancel()
  }

  @Test func `Waiting for a version that doesn't exist yet fails`() async throws {
    let nodes = try await makeCluster("a", "b")
    let version = try nodes[1].set("key", "value")
    let error = await #expect(throws: NodeError.self) {
      try await nodes[1].waitForReplication(of: version + 1)
    }
    #expect(error?.code == .invalidChange)
    #expect(error?.value == "\(version + 1)")
  }

  @Test func `Cancelling the task ends a replication wait`() async throws {
    let nodes = try await makeCluster("a", "b") { keepClosedMembersLive(&$0) }
    nodes[0].close()
    try nodes[1].set("key", "value")
    let waiting = Task { try await nodes[1].waitForReplication(timeout: endless) }
    waiting.cancel()
    let error = await #expect(throws: NodeError.self) { try await waiting.value }
    #expect(error?.code == .cancelled)
  }

  @Test func `A replication wait ends on close and is refused after leaving`() async throws {
    let nodes = try await makeCluster("a", "b", "c") { keepClosedMembersLive(&$0) }
    nodes[0].close()
    try nodes[1].set("key", "value")
    let waiting = Task { try await nodes[1].waitForReplication(timeout: endless) }
    try await eventually("it asks") { nodes[1].metrics.requestsOut > 0 }
    nodes[1].close()
    let error = await #expect(throws: NodeError.self) { try await waiting.value }
    #expect(error?.code == .closed)
    // No member remains to acknowledge the leave.
    _ = try? await nodes[2].leave()
    let refusal = await #expect(throws: NodeError.self) { try await nodes[2].waitForReplication() }
    #expect(refusal?.code == .left)
  }
}
