import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests that periodic lookups of names and seeds reconnect nodes that lost each other.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct HealingTests {
  private let names = NameServer()

  /// Starts a node that resolves its names at the test's name server every 20 ms.
  private func makeAsker(
    _ name: String,
    _ adjust: (inout Node.Configuration) -> Void = { _ in }
  ) throws -> Node {
    let loop = try names.makeLoop()
    return try makeNode(name) {
      $0.loop = loop
      $0.seedInterval = .milliseconds(20)
      adjust(&$0)
    }
  }

  @Test func `A node joins addresses that are later added to a host name`() async throws {
    let islands = [try makeNode("a"), try makeNode("b")]
    let asker = try makeAsker("asker")
    names.set("cluster.test", islands[0])
    #expect(try await asker.join(["cluster.test:7000"]) == ["a"])
    // The node keeps resolving the name although it has a peer.
    try await eventually("it asks again") { names.questionCount("cluster.test") > 3 }
    #expect(asker.liveMemberCount == 2)
    names.set("cluster.test", islands[0], islands[1])
    try await eventually("all find each other") {
      (islands + [asker]).allSatisfy { $0.liveMemberCount == 3 }
    }
  }

  @Test func `A host name that failed to resolve during a join is retried`() async throws {
    let asker = try makeAsker("asker")
    let error = await #expect(throws: NodeError.self) { try await asker.join(["later.test"]) }
    #expect(error?.code == .joinFailed)
    let a = try makeNode("a")
    names.set("later.test", a)
    try await eventually("they find each other") { asker.member(named: "a")?.isLive == true }
  }

  @Test(.ipv6) func `All IPv4 and IPv6 addresses of a host name are tried`() async throws {
    let four = try makeNode("four")
    let six = try makeNode("six") { $0.bind = "[::1]:0" }
    let asker = try makeAsker("asker") { $0.bind = ":0" }
    names.set("both.test", four, six, asker)
    #expect(try await asker.join(["both.test"], until: 2).sorted() == ["four", "six"])
  }

  @Test func `Separate clusters merge through a seed name that lists both`() async throws {
    let first = try await makeCluster("a", "b")
    let second = try await makeCluster("c", "d")
    names.set("cluster.test", first[0], first[1], second[0], second[1])
    #expect((first + second).allSatisfy { $0.liveMemberCount == 2 })
    let asker = try makeAsker("asker") { $0.seeds = { ["cluster.test"] } }
    try await eventually("all know all") {
      (first + second + [asker]).allSatisfy { $0.liveMemberCount == 5 }
    }
  }

  @Test func `A node resolves its seeds immediately when its only peer crashes`() async throws {
    let peers = [try makeNode("a"), try makeNode("b")]
    names.set("cluster.test", peers[0])
    let asker = try makeAsker("asker") {
      $0.seeds = { ["cluster.test"] }
      // With this interval, only losing the peer can trigger a lookup during the test.
      $0.seedInterval = .seconds(3_600)
    }
    try await eventually("it finds a") { asker.liveMemberCount == 2 }
    // Wait for one more lookup that was scheduled while the node was alone.
    try await eventually("it asks again") { names.questionCount("cluster.test") >= 2 }
    try await waitForLivenessConnections(of: [asker])
    names.set("cluster.test", peers[1])
    peers[0].close()
    try await eventually("it finds b") { asker.member(named: "b")?.isLive == true }
  }

  @Test func `A node that restarts at another address is found through its host name`() async throws
  {
    let asker = try makeAsker("asker")
    let first = try makeNode("web")
    names.set("web.test", first)
    #expect(try await asker.join(["web.test"]) == ["web"])
    let recorder = Recorder()
    asker.watch(recorder)
    let old = first.id
    try await crash(first, seenBy: [asker])
    try await eventually("it is down") { asker.member(named: "web")?.isDown == true }
    // The new instance has no seeds of its own.
    let second = try makeNode("web")
    names.set("web.test", second)
    try await eventually("they find each other") {
      asker.member(named: "web")?.isLive == true && second.liveMemberCount == 2
    }
    try await eventually("the watcher is told") { recorder.events.count == 2 }
    #expect(recorder.events == [.down(old), .replaced(old, by: second.id)])
  }

  @Test func `A node that has left stops resolving its seeds`() async throws {
    let a = try makeNode("a")
    names.set("cluster.test", a)
    let asker = try makeAsker("asker") { $0.seeds = { ["cluster.test"] } }
    try await eventually("it finds a") { asker.liveMemberCount == 2 }
    try await asker.leave()
    // One lookup may be in flight.
    let count = names.questionCount("cluster.test")
    try await Task.sleep(for: .milliseconds(100))
    #expect(names.questionCount("cluster.test") <= count + 1)
    #expect(asker.localMember.hasLeft)
  }

  @Test(arguments: [Duration.zero, .milliseconds(9), .seconds(86_401)])
  func `A seed interval that is out of range is rejected`(_ interval: Duration) {
    let error = #expect(throws: NodeError.self) { try makeNode { $0.seedInterval = interval } }
    #expect(error?.code == .invalidConfiguration)
    #expect(error?.reason.contains("seedInterval") == true)
  }
}
