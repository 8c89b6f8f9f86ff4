import TestNodes
import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

/// Tests on real nodes what happens to a ring's keys when `serve` ends or its work gets stuck.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LockServingTests {
  private struct Failure: Error, Equatable {}

  /// The work of some nodes, which a test can make hang or throw.
  private final class Workshop: Sendable {
    struct State {
      var running: [String: Set<String>] = [:]
      /// The node and key whose work ignores its cancellation.
      var stuck: (node: String, key: String)?
      var failing: (node: String, key: String)?
    }

    let keys = (0..<6).map { "shard-\($0)" }
    let state = Locked(State())

    func keys(of node: String) -> Set<String> { state.withLock { $0.running[node] ?? [] } }

    func serve(on node: Node, drain: Duration = .seconds(3_600)) -> Task<Void, any Error> {
      Task {
        let placement = node.attach(try HashRing<Peer>(tokensPerNode: 64))
        try await node.withLocks(prefix: "ring", placement: placement, evenly: keys, drain: drain) {
          try await $0.serve(keys) { try await self.work(on: $0.key, as: node.id.name) }
        }
      }
    }

    private func work(on key: String, as node: String) async throws {
      state.withLock { _ = $0.running[node, default: []].insert(key) }
      defer { state.withLock { _ = $0.running[node]?.remove(key) } }
      while (try? await Task.sleep(for: .milliseconds(10))) != nil {
        if state.withLock({ $0.failing.map { $0 == (node, key) } }) == true { throw Failure() }
      }
      try await Task {
        try await eventually("the work may end") {
          state.withLock { $0.stuck.map { $0 == (node, key) } } != true
        }
      }.value
    }
  }

  @TaskLocal private static var label = "none"

  @Test(arguments: [true, false])
  func `When serving ends, each key moves as soon as its own work has ended`(fails: Bool)
    async throws
  {
    let (nodes, shop) = (try await makeCluster("a", "b", adjust: stopTimers), Workshop())
    let tasks = nodes.map { shop.serve(on: $0) }
    defer { tasks[1].cancel() }
    try await eventually("three each") { ["a", "b"].allSatisfy { shop.keys(of: $0).count == 3 } }
    let own = shop.keys(of: "a").sorted()
    shop.state.withLock { ($0.stuck, $0.failing) = (("a", own[0]), fails ? ("a", own[1]) : nil) }
    if !fails { tasks[0].cancel() }
    try await eventually("five have moved") { shop.keys(of: "b").count == 5 }
    #expect(shop.keys(of: "a") == [own[0]] && !shop.keys(of: "b").contains(own[0]))
    shop.state.withLock { $0.stuck = nil }
    let error = await #expect(throws: (any Error).self) { try await tasks[0].value }
    #expect(fails ? error is Failure : error is CancellationError)
    try await eventually("the last has moved") { shop.keys(of: "b").count == 6 }
  }

  @Test func `Stuck work is reported and blocks neither the hand-over nor leaving`()
    async throws
  {
    let (sink, shop) = (RecordingSink(), Workshop())
    let nodes = try await makeCluster("a", "b") { configuration in
      stopTimers(&configuration)
      configuration.logSink = sink
    }
    let first = shop.serve(on: nodes[0], drain: .milliseconds(50))
    try await eventually("a has all") { shop.keys(of: "a").count == 6 }
    let key = shop.keys[0]
    shop.state.withLock { $0.stuck = ("a", key) }
    defer { shop.state.withLock { $0.stuck = nil } }
    let second = shop.serve(on: nodes[1])
    defer { second.cancel() }
    try await eventually("b has its share") { shop.keys(of: "b").count == 3 }
    try nodes[0].announceLeaving()
    try await first.value
    try await eventually("b has all") { shop.keys(of: "b").count == 6 }
    #expect(shop.keys(of: "a").contains(key))
    try await eventually("the log names the key") {
      sink.records("work outlasts").contains { $0.fields.contains { $0.value == key } }
    }
    #expect(nodes[0].metrics.drainOverrunCount > 0 && nodes[1].metrics.drainOverrunCount == 0)
  }

  @Test func `Another member serves the keys of an owner that never asks for them`() async throws {
    let nodes = try await makeCluster("a", "idle") {
      stopTimers(&$0)
      // A member takes over a key after six intervals.
      $0.gossip.interval = .milliseconds(100)
    }
    let shop = Workshop()
    let placement = nodes[1].attach(try HashRing<Peer>(tokensPerNode: 64))
    try await nodes[1].withLocks(prefix: "ring", placement: placement, evenly: shop.keys) { ring in
      let task = shop.serve(on: nodes[0])
      defer { task.cancel() }
      try await eventually("a has all") { shop.keys(of: "a").count == 6 }
      let key = try #require(shop.keys.first(where: ring.owns))
      // A stall can end the lock before the test looks at it.
      while try await !ring.lock(key).isHeld { ring.unlock(key) }
    }
  }

  @Test func `Work inherits the task-local values of the call that serves`() async throws {
    let node = try makeNode("a", stopTimers)
    let seen = Locked<String?>(nil)
    try await node.withLocks(prefix: "ring") { ring in
      _ = await #expect(throws: Failure()) {
        try await Self.$label.withValue("outer") {
          try await ring.serve(["key"]) { _ in
            seen.withLock { $0 = Self.label }
            throw Failure()
          }
        }
      }
    }
    #expect(seen.withLock { $0 } == "outer")
  }

  @Test func `A change of weight moves keys`() async throws {
    let (nodes, shop) = (try await makeCluster("a", "b", adjust: stopTimers), Workshop())
    for node in nodes { try await node.changeShardState(to: .participant, timeout: testTimeout) }
    let tasks = nodes.map { shop.serve(on: $0) }
    defer { for task in tasks { task.cancel() } }
    try await eventually("three each") { ["a", "b"].allSatisfy { shop.keys(of: $0).count == 3 } }
    try await nodes[0].changeShardState(to: .participant, weight: 500, timeout: testTimeout)
    #expect(nodes[1].shardMembers.map(\.weight) == [500, 100])
    try await eventually("a has five") { shop.keys(of: "a").count == 5 }
  }

  @Test func `A non-member finds holders after querying more rings than it caches`() async throws {
    let nodes = try await makeCluster("a", "outsider", adjust: stopTimers)
    try await nodes[0].withLocks(prefix: "ring") { ring in
      _ = try await ring.lock("key")
      try await eventually("it knows") { nodes[1].holder(of: "key", inRing: "ring") != nil }
      #expect((0..<300).allSatisfy { nodes[1].holder(of: "key", inRing: "other-\($0)") == nil })
      #expect(nodes[1].holder(of: "key", inRing: "ring")?.name == "a")
    }
    try await eventually("it forgets") { nodes[1].holder(of: "key", inRing: "ring") == nil }
  }
}
