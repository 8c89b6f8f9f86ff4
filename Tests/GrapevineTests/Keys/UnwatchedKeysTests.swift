import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct UnwatchedKeysTests {
  @Test func `A node makes events for keys only while a watcher takes them`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (node, other) = (cluster.nodes[0], cluster.nodes[1])
      func makesEvents(for key: String) async throws -> Bool {
        try other.set(key, "v")
        try await cluster.until(timeout: testTimeout) {
          node.text(of: key, member: other.name) != nil
        }
        return node.runtime.inspectEngine { engine, _ in engine.reportsEntries }
      }
      node.watch(.down) { _ in }
      #expect(try await !makesEvents(for: "before"))

      let keys = Locked<[String]>([])
      let token = node.watch(.keySet) { _, entry in keys.withLock { $0.append(entry.key) } }
      let cancelledTwice = node.watch(.keySet) { _ in }
      for _ in 0..<2 { cancelledTwice.cancel() }
      #expect(try await makesEvents(for: "during"))
      try await cluster.until(timeout: testTimeout) { keys.withLock { $0 == ["during"] } }

      token.cancel()
      #expect(try await !makesEvents(for: "after"))
    }
  }
}
