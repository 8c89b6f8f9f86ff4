import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import TestSupport
import Testing

/// A shard's state is an array, and a request appends as many bytes as it says.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct ShardStateTests {
  private let service: ShardedQuestion<Int, Int> = ClusterQuestion("grow").sharded(into: 4)
  private let keys: [String] = (0..<16).map { "key-\($0)" }

  private func serve(on node: Node, refusing: Bool = false) async throws {
    try await node.serve(service, handingOver: ClusterKey<[UInt8]>("bytes")) { _, bytes in
      guard !refusing else { throw CancellationError() }
      return Locked(bytes ?? [])
    } answer: { state, _, count in
      state.withLock {
        $0 += Array(repeating: 1, count: count)
        return $0.count
      }
    } handOver: { state in
      state.withLock { $0 }
    }
  }

  private func sizes(adding count: Int, asking node: Node) async throws -> [Int] {
    var sizes: [Int] = []
    for key in keys {
      sizes.append(try await node.ask(service, count, key: key, timeout: testTimeout))
    }
    return sizes
  }

  @Test(.slow, arguments: [1, 300_000])
  func `A shard's state moves with it through a rollout`(count: Int) async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      cluster.run { try await serve(on: $0) }
      _ = try await sizes(adding: count, asking: cluster.nodes[0])
      let before = try await sizes(adding: 0, asking: cluster.nodes[0])
      for old in cluster.nodes {
        let new = try await cluster.add()
        try await old.leave()
        #expect(try await sizes(adding: 0, asking: new) == before)
      }
      #expect(before.max() ?? 0 >= 4 * count)
    }
  }

  @Test func `After a crash, load gets no state, although an earlier holder runs`() async throws {
    try await withTestCluster(size: 3, configure: stopTimers) { cluster in
      let (first, second) = (cluster.nodes[0], cluster.nodes[1])
      let earlier = Task { try await serve(on: first) }
      _ = try await sizes(adding: 1, asking: first)
      let later = Task { try await serve(on: second) }
      let locks = try await cluster.until(second.counters.locksGranted, timeout: testTimeout) {
        $0 >= 2
      }
      let before = try await sizes(adding: 0, asking: first)
      #expect(locks == 2 && !before.contains(0))
      cluster.crash(second)
      _ = await later.result
      try await cluster.until(first.counters.locksGranted, timeout: testTimeout) { $0 >= 6 }
      let after = try await sizes(adding: 0, asking: first)
      #expect(after.contains(0) && zip(before, after).allSatisfy { $1 == $0 || $1 == 0 })
      first.close()
      _ = await earlier.result
    }
  }

  @Test func `The last server warns that its state ends`() async throws {
    let warnings = Warnings()
    try await withTestCluster(size: 1) {
      stopTimers(&$0)
      $0.logSink = warnings
    } _: { cluster in
      let node = cluster.nodes[0]
      let server = Task { try await serve(on: node) }
      _ = try await sizes(adding: 1, asking: node)
      try await node.leave()
      _ = await server.result
      try await cluster.until(timeout: testTimeout) {
        warnings.count(of: "a shard's state didn't move") == 1
      }
    }
  }

  @Test func `A server whose load fails gives the state back`() async throws {
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (first, second) = (cluster.nodes[0], cluster.nodes[1])
      let healthy = Task { try await serve(on: first) }
      _ = try await sizes(adding: 1, asking: first)
      let before = try await sizes(adding: 0, asking: first)
      let broken = Task { try await serve(on: second, refusing: true) }
      try await cluster.until(first.counters.locksGranted, timeout: testTimeout) { $0 > 4 }
      #expect(try await sizes(adding: 0, asking: first) == before)
      for node in [first, second] { node.close() }
      _ = await (healthy.result, broken.result)
    }
  }
}
