import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct FailureReportTests {
  private let warnings: Warnings = Warnings()

  @Test func `Each failed handler is counted, and one of each topic is logged`() async throws {
    try await withTestCluster(size: 1, configure: warnings.configure) { cluster in
      let (node, count) = (cluster.nodes[0], FailureLog.recordLimit + 1)
      for number in [0, 0] + (0..<count) {
        let question = ClusterQuestion<Int, Int>("topic-\(number)")
        try node.answer(question) { _, _ in throw JoinFailure.busy }
        _ = try? await node.ask(question, 1, to: node.name, timeout: testTimeout)
      }
      node.log.write(.warning, "the end", [:])
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "the end") == 1 }
      #expect(node.metrics.failures?.failedHandlers == count + 2)
      #expect(warnings.count(of: "a handler failed") == FailureLog.recordLimit)
    }
  }

  @Test func `The log reports a watcher while it blocks`() async throws {
    let isFree = Locked(false)
    try await withTestCluster(size: 2, configure: warnings.configure) { cluster in
      defer { isFree.withLockNotifying { $0 = true } }
      cluster.nodes[0].watch(.keySet) { _ in isFree.wait { $0 ? () : nil } }
      for number in 0... {
        guard warnings.count(of: "a watcher blocks") == 0 else { break }
        try cluster.nodes[1].set("key", "\(number)")
        try await Task.sleep(for: .milliseconds(100))
      }
      #expect(cluster.nodes[0].metrics.failures?.stuckWatchers == 1)
    }
  }
}
