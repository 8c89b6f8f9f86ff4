import TestSupport
import Grapevine
import GrapevineTesting
import TestNodes
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct TestClusterTests {
  @Test func `A wait that times out reports the last value and each node's state`() async throws {
    let error = await #expect(throws: TestClusterError.self) {
      try await withTestCluster(size: 2, configure: stopTimers) { cluster in
        try cluster.nodes[0].set("role", "web\u{1B}")
        try await cluster.until(cluster.nodes.count, timeout: .zero, file: "f", line: 7) { $0 == 3 }
      }
    }
    #expect(
      error?.description == #"""
        the condition at f:7 didn't hold within 0.0 seconds; the last value was 2
          node-1 sees node-2 live; it has role=web\u{1b}
          node-2 sees node-1 live; it has no keys
        """#
    )
  }

  @Test func `An error in a node's program fails the wait, and names the node`() async throws {
    let error = await #expect(throws: TestClusterError.self) {
      try await withTestCluster(size: 1) { cluster in
        cluster.run { _ in throw JoinFailure.busy }
        try await cluster.until(timeout: testTimeout) { false }
      }
    }
    #expect(error?.description.hasPrefix("the program on node-1 threw") == true)
    #expect(error?.cause as? JoinFailure == .busy)
  }

  @Test func `A crashed node can be restarted, and runs the programs again`() async throws {
    try await withTestCluster(size: 2, configure: keepConnections) { cluster in
      let key = ClusterKey<UInt64>("generation")
      cluster.run { try $0.set(key, $0.id.generation) }
      let (view, crashed) = (cluster.nodes[0].view(of: key), cluster.nodes[1])
      try await cluster.until(view.current.count, timeout: testTimeout) { $0 == 2 }
      cluster.crash(crashed)
      #expect(throws: TestClusterError.self) { try cluster.node(named: "node-2") }
      try await cluster.until(view.current.count, timeout: testTimeout) { $0 == 1 }
      try await cluster.add(named: "node-2")
      try await cluster.until(view.current.values, timeout: testTimeout) {
        $0.count == 2 && $0[1] > crashed.id.generation
      }
    }
  }
}
