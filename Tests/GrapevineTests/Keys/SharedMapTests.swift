import Grapevine
import GrapevineTesting
import TestNodes
import TestSupport
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct SharedMapTests {
  private let key: ClusterKey<Int> = ClusterKey("numbers/")

  private func open(on node: Node) async throws -> SharedMap<Int> {
    try await node.sharedMap(key, timeout: testTimeout)
  }

  @Test func `Every member reads a write as soon as it has returned`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (first, second) = try await (open(on: cluster.nodes[0]), open(on: cluster.nodes[1]))
      var states = second.makeAsyncIterator()
      let empty = try #require(await states.next())
      try await first.set("a", 1, timeout: testTimeout)
      try await first.set("b", 2, timeout: testTimeout)
      try await second.set("a", 3, timeout: testTimeout)
      let full = first.current
      #expect(full.keys == ["a", "b"] && full["a"] == 3 && "\(second.current)" == "[a=3, b=2]")
      #expect(await states.next()?.changes(since: empty).set.map(\.value) == [3, 2])
      try await second.delete("b", timeout: testTimeout)
      let changes = first.current.changes(since: full)
      #expect(changes.set.isEmpty && changes.deleted == ["b"] && full["b"] == 2)
    }
  }

  @Test func `A map outlives all its writers, and a newcomer has it at once`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let map = try await open(on: cluster.nodes[0])
      _ = try await open(on: cluster.nodes[1])
      // More writes than a node has waits for replication.
      try await withThrowingDiscardingTaskGroup { group in
        for number in 0..<1_100 {
          group.addTask { try await map.set("\(number)", number, timeout: testTimeout) }
        }
      }
      try await map.delete("7", timeout: testTimeout)
      for old in cluster.nodes {
        cluster.crash(old)
        let entries = try await open(on: cluster.add(named: old.name)).current
        #expect(entries.count == 1_099 && entries["7"] == nil && entries["8"] == 8)
      }
    }
  }

  @Test func `A write during its writer's drain stays`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let leaver = cluster.nodes[0]
      let (map, _) = try await (open(on: leaver), open(on: cluster.nodes[1]))
      try leaver.announceLeaving()
      try await map.set("last", 1, timeout: testTimeout)
      try await leaver.leave()
      let error = await #expect(throws: NodeError.self) { try await map.set("late", 2) }
      #expect(error?.code == .left)
      leaver.close()
      #expect(try await "\(open(on: cluster.add(named: leaver.name)).current)" == "[last=1]")
    }
  }

  @Test func `A snapshot brings a map back after all nodes have stopped`() async throws {
    let snapshot: [UInt8] = try await withTestCluster(size: 1) { cluster in
      let map = try await open(on: cluster.nodes[0])
      for (key, value) in [("kept", 1), ("changed", 2), ("deleted", 3)] {
        try await map.set(key, value, timeout: testTimeout)
      }
      return map.snapshot()
    }
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (first, second) = try await (open(on: cluster.nodes[0]), open(on: cluster.nodes[1]))
      try await second.set("changed", 4, timeout: testTimeout)
      try await second.delete("deleted", timeout: testTimeout)
      try await first.merge(snapshot, timeout: testTimeout)
      #expect("\(second.current)" == "[changed=4, kept=1]")
      let other = try await cluster.nodes[0].sharedMap(ClusterKey<Int>("other"))
      let error = await #expect(throws: NodeError.self) { try await other.merge(snapshot) }
      #expect(error?.reason == "the snapshot belongs to the map “numbers/”")
    }
  }

  @Test func `A loop sees an entry end after its time to live`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let map = try await cluster.nodes[0].sharedMap(key, timeToLive: .milliseconds(200))
      let start = ContinuousClock.now
      try await map.set("a", 1, timeout: testTimeout)
      for await entries in map where entries.isEmpty { break }
      #expect(.now - start >= .milliseconds(200))
    }
  }

  @Test func `A value of another type is left out, but kept for the others`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (writer, texts) = (cluster.nodes[0], ClusterKey<String>(key.name))
      let numbers = try await open(on: cluster.nodes[1])
      try await writer.sharedMap(texts).set("a", "word", timeout: testTimeout)
      #expect(numbers.current.isEmpty)
      cluster.crash(writer)
      #expect(try await cluster.add(named: writer.name).sharedMap(texts).current["a"] == "word")
    }
  }

  @Test func `Wrong arguments and a full map throw invalidChange`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let node = cluster.nodes[0]
      let map = try await node.sharedMap(key, entryLimit: 1)
      try await map.set("a", 1, timeout: testTimeout)
      let calls: [() async throws -> Void] = [
        { try await map.set("b", 2) }, { _ = try await node.sharedMap(key) },
        { _ = try await node.sharedMap(ClusterKey<Bool>(key.name), entryLimit: 1) },
        { _ = try await node.sharedMap(ClusterKey<Int>("")) },
        { _ = try await node.sharedMap(ClusterKey<Int>(String(repeating: "n", count: 101))) },
        { _ = try await node.sharedMap(key["x"], entryLimit: 0) },
        { _ = try await node.sharedMap(key["x"], timeToLive: .zero) },
      ]
      for call in calls {
        let error = await #expect(throws: NodeError.self) { try await call() }
        #expect(error?.code == .invalidChange)
      }
      #expect(try await node.sharedMap(key, entryLimit: 1).current.keys == ["a"])
    }
  }
}
