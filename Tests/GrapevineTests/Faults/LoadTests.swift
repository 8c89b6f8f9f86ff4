import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests a node with many watchers and waits, and at its member limit.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LoadTests {
  /// Would exceed the time limit if each cancellation scanned all remaining entries.
  @Test(.slow, .timeLimit(.minutes(1)))
  func `Cancelling 50,000 watchers and observers, oldest first, is fast`() async throws {
    let node = try makeNode("a")
    let calls = Locked((cancelled: 0, watcher: 0, observer: 0))
    let watchers = (0..<50_000).map { _ in
      node.watch(.joined) { _ in calls.withLock { $0.cancelled += 1 } }
    }
    let observers = (0..<50_000).map { _ in
      node.observePeers { peers in
        if peers.count == 2 { calls.withLock { $0.cancelled += 1 } }
        return true
      }
    }
    // These two are called last, so the others would have been called by then.
    node.watch(.joined) { _ in calls.withLock { $0.watcher += 1 } }
    let last = node.observePeers { peers in
      if peers.count == 2 { calls.withLock { $0.observer += 1 } }
      return true
    }
    defer { last.cancel() }
    for token in watchers { token.cancel() }
    for observation in observers { observation.cancel() }

    try await makeNode("b").join([node.address.description])
    try await eventually("the last two are called") {
      calls.withLock { $0.watcher > 0 && $0.observer > 0 }
    }
    #expect(calls.withLock { $0.cancelled } == 0)
  }

  @Test func `A finished wait leaves no timer behind`() async throws {
    let node = try makeNode("a") { $0.gossip.lockGrace = .milliseconds(50) }
    for _ in 0..<100 { try await node.waitForSize(1, timeout: endless) }
    try await node.waitForKeys([], of: "a", timeout: endless)
    try await node.withLocks(prefix: "ring") { ring in
      _ = try await ring.lock("key", timeout: endless)
    }
    // Another node leaves, because a sole voter would first wait for a new roster.
    let (leaver, seed) = (try makeNode("b"), try makeNode("c"))
    try await leaver.join([seed.address.description], timeout: endless)
    let leaving = Task { try await leaver.leave(drain: endless) }
    try await eventually("it waits") { leaver.localMember.isLeaving }
    try await leaver.leave()
    _ = try await leaving.value
    try await eventually("no timer is left") {
      [node, leaver].allSatisfy { $0.loop.sleepers.count == 0 }
    }
  }

  @Test func `A wait ends on timeout or cancellation`() async throws {
    let node = try makeNode()
    let error = await #expect(throws: NodeError.self) {
      try await node.waitForSize(2, timeout: .milliseconds(20))
    }
    #expect(error?.code == .sizeNotReached)
    let waiting = Task { try await node.waitForSize(2, timeout: .seconds(Int64.max)) }
    try await eventually("it waits") { node.loop.sleepers.count == 1 }
    waiting.cancel()
    await #expect(throws: NodeError.self) { try await waiting.value }
  }

  @Test func `Joining a full cluster fails with an error that names the member limit`() async throws
  {
    let nodes = try await makeCluster("a", "b") { $0.gossip.memberLimit = 2 }
    let late = try makeNode("c")
    let error = await #expect(throws: NodeError.self) {
      try await late.join([nodes[0].address.description])
    }
    #expect(error?.failures.map(\.reason) == [.notJoined(.busy)])
    #expect(error?.failures.map(\.memberLimit) == [2])
    #expect(error?.description.contains("gossip.memberLimit is 2") == true)
  }
}
