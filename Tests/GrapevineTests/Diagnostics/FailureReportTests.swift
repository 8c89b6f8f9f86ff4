import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct FailureReportTests {
  private let warnings: Warnings = Warnings()

  @Sendable private func configure(_ configuration: inout Node.Configuration) {
    stopTimers(&configuration)
    configuration.logSink = warnings
  }

  @Test func `Each failed handler is counted, and one of each topic is logged`() async throws {
    try await withTestCluster(size: 1, configure: configure) { cluster in
      let (node, count) = (cluster.nodes[0], ProblemList.kindLimit + 1)
      let question = ClusterQuestion<Int, Int>("topic-0")
      try node.answer(question) { _, _ in throw JoinFailure.busy }
      for _ in 0..<2 { _ = try? await node.ask(question, 1, to: node.name, timeout: testTimeout) }
      // So many real calls can outlast the minute for which the limit holds.
      for number in 0..<count {
        node.hub.failures.record(
          \.failedHandlers,
          as: .init(.handler, "topic-\(number)"),
          .warning,
          "a handler failed",
          [:]
        )
      }
      node.log.write(.warning, "the end", [:])
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "the end") == 1 }
      #expect(node.metrics.failures.failedHandlers == count + 2)
      #expect(warnings.count(of: "a handler failed") == ProblemList.kindLimit)
    }
  }

  @Test func `Only a handler that its caller's timeout cancels is told so`() async throws {
    try await withTestCluster(size: 1, configure: configure) { cluster in
      let node = cluster.nodes[0]
      let (slow, broken) = (ClusterQuestion<Int, Int>("slow"), ClusterQuestion<Int, Int>("broken"))
      try node.answer(broken) { _, _ in throw JoinFailure.busy }
      try node.answer(slow) { _, _ in
        try await Task.sleep(for: .seconds(3_600))
        return 0
      }
      func cure(_ topic: String) -> String? {
        node.problems.first { $0.kind == .handler && $0.subject == topic }?.cure
      }
      _ = try? await node.ask(broken, 1, to: node.name, timeout: testTimeout)
      // On a busy machine, a question can time out before its handler starts.
      while cure("slow") == nil {
        _ = try? await node.ask(slow, 1, to: node.name, timeout: .milliseconds(50))
        try Task.checkCancellation()
      }
      #expect(cure("slow")?.contains("timeout") == true && cure("broken") == "mend the handler")
    }
  }

  @Test func `A server that can't load isn't ready, and fails no request`() async throws {
    let (who, isBroken) = (ClusterQuestion<Void, String>("who").sharded(into: 4), Locked(true))
    let configure: @Sendable (inout Node.Configuration) -> Void = {
      self.configure(&$0)
      $0.statusPage = .embedded
    }
    try await withTestCluster(size: 1, configure: configure) { cluster in
      cluster.run { node in
        try await node.serve(who) { _ in
          if node.name == "new", isBroken.withLock({ $0 }) { throw JoinFailure.busy }
        } answer: { _, _, _ in
          node.name
        }
      }
      let new = try await cluster.add(named: "new")
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "a shard failed") > 0 }
      for key in 0..<20 {
        #expect(try await new.ask(who, (), key: "\(key)", timeout: testTimeout) == "node-1")
      }
      #expect(cluster.nodes.map { $0.statusPageResponse(for: "/ready").status } == [200, 503])
      isBroken.withLock { $0 = false }
      try await cluster.until(timeout: testTimeout) {
        new.statusPageResponse(for: "/ready").status == 200
      }
    }
  }

  @Test(.slow) func `A receiver that hangs is counted and logged`() async throws {
    let latch = Latch()
    try await withTestCluster(size: 1, configure: configure) { cluster in
      defer { latch.open() }
      let node = cluster.nodes[0]
      try node.receive("jobs") { if $0.text == "hang" { await latch.pass() } }
      for text in ["quick", "hang"] { try node.broadcast("jobs", text) }
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "a receiver is") == 1 }
      #expect(node.metrics.failures.stuckHandlers == 1)
      let sample = #"grapevine_problems{exported_name="a",kind="stuck",name="jobs"} 1"#
      #expect(node.metrics.prometheusText(labels: ["name": "a"]).contains(sample))
      latch.open()
      try await eventually("the problem ends") { !node.problems.contains { $0.kind == .stuck } }
    }
  }

  @Test func `A candidate asks its store again after an error`() async throws {
    struct Store: LockStore {
      let hasFailed: Locked<Bool> = Locked(false)

      func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) throws -> UInt64 {
        guard hasFailed.withLock({ exchange(&$0, with: true) }) else { throw JoinFailure.busy }
        return 7
      }

      func release(_ key: String, epoch: UInt64) {}
    }
    try await withTestCluster(size: 1, configure: configure) { cluster in
      try await cluster.nodes[0].lead("cron", store: Store()) { #expect($0.epoch == 7) }
      #expect(cluster.nodes[0].metrics.failures.failedAcquisitions == 1)
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "the lock store") == 1 }
    }
  }

  @Test func `The log reports a watcher while it blocks`() async throws {
    let isFree = Locked(false)
    try await withTestCluster(size: 2, configure: configure) { cluster in
      defer { isFree.withLockNotifying { $0 = true } }
      cluster.nodes[0].watch(.keySet) { _ in isFree.wait { $0 ? () : nil } }
      for number in 0... {
        guard warnings.count(of: "a watcher blocks") == 0 else { break }
        try cluster.nodes[1].set("key", "\(number)")
        try await Task.sleep(for: .milliseconds(100))
      }
      #expect(cluster.nodes[0].metrics.failures.stuckWatchers == 1)
    }
  }
}
