import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import TestSupport
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct RequestHandlingTests {
  @TaskLocal private static var tenant: Int = 0
  private let service: ShardedQuestion<Int, Int> = ClusterQuestion("count").sharded(into: 4)

  @Test(arguments: [false, true])
  func `Requests don't overlap by default, or under a limit of one`(orders: Bool)
    async throws
  {
    let handling = orders ? RequestHandling<Int>() : .init(concurrencyLimit: 1, ordersKeys: false)
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(service, handling: handling) { _ in
          Locked(0)
        } answer: { count, _, _ in
          let next = count.withLock { $0 } + 1
          try await Task.sleep(for: .milliseconds(2))
          count.withLock { $0 = next }
          return next
        }
      }
      let node = cluster.nodes[0]
      let calls = (1...20).map { _ in
        Task { try await node.ask(service, 0, key: "k", timeout: testTimeout) }
      }
      var answers: Set<Int> = []
      for call in calls { answers.insert(try await call.value) }
      #expect(answers == Set(1...20))
    }
  }

  @Test func `Reads of a key run side by side, and a write waits for them`() async throws {
    let (readerCount, mayEnd): (Locked<Int>, Locked<Bool>) = (Locked(0), Locked(false))
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(service, handling: .init(onlyReads: { $0 == 0 })) { _ in
        } answer: { _, _, request in
          guard request == 0 else { return readerCount.withLock { $0 } }
          readerCount.withLock { $0 += 1 }
          defer { readerCount.withLock { $0 -= 1 } }
          try await cluster.until(timeout: testTimeout) { mayEnd.withLock { $0 } }
          try await Task.sleep(for: .milliseconds(50))
          return 0
        }
      }
      let node = cluster.nodes[0]
      let reads = (1...3).map { _ in
        Task { try await node.ask(service, 0, key: "k", timeout: testTimeout) }
      }
      try await cluster.until(timeout: testTimeout) { readerCount.withLock { $0 == 3 } }
      mayEnd.withLock { $0 = true }
      #expect(try await node.ask(service, 1, key: "k", timeout: testTimeout) == 0)
      for read in reads { #expect(try await read.value == 0) }
    }
  }

  @Test func `An ordered key can ask itself through another key and another member`() async throws {
    let relay = ClusterQuestion<Int, Int>("relay")
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (server, other) = (cluster.nodes[0], cluster.nodes[1])
      try other.answer(relay) { count, _ in
        try await other.ask(service, count, key: "\(count % 2)", timeout: testTimeout)
      }
      cluster.run { node in
        guard node === server else { return }
        try await node.serve(service, handling: .init(concurrencyLimit: 1)) { _ in
        } answer: { _, _, count in
          count == 0
            ? 0 : try await node.ask(relay, count - 1, to: other.name, timeout: testTimeout) + 1
        }
      }
      #expect(try await server.ask(relay, 5, to: other.name, timeout: testTimeout) == 5)
    }
  }

  @Test func `A handler lends its turn to a child task, but not to a new task`() async throws {
    let steps = Locked<[Int]>([])
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(service) { _ in
        } answer: { _, key, step in
          defer { steps.withLock { $0.append(step) } }
          guard step == 2 else { return step }
          Task { try await node.ask(service, 3, key: key, timeout: testTimeout) }
          try await cluster.until(timeout: testTimeout) { node.messageMetrics.callsIn >= 2 }
          async let inner = node.ask(service, 1, key: key, timeout: testTimeout)
          return try await inner
        }
      }
      _ = try await cluster.nodes[0].ask(service, 2, key: "k", timeout: testTimeout)
      try await cluster.until(timeout: testTimeout) { steps.withLock { $0.count == 3 } }
      #expect(steps.withLock { $0 } == [1, 2, 3])
    }
  }

  @Test func `A poll that times out is cancelled quietly, and its shard stays loaded`() async throws
  {
    let endCount = Locked(0)
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(service, handling: .init(onlyWaits: { $0 > 0 }), drain: .seconds(600))
        {
          Int($0.epoch)
        } answer: { epoch, _, seconds in
          defer { endCount.withLock { $0 += seconds } }
          try await Task.sleep(for: .seconds(seconds))
          return epoch
        }
      }
      let node = cluster.nodes[0]
      let epoch = try await node.ask(service, 0, key: "k", timeout: testTimeout)
      while endCount.withLock({ $0 }) == 0 {
        _ = try? await node.ask(service, 3_600, key: "k", timeout: .milliseconds(100))
      }
      #expect(try await node.ask(service, 0, key: "k", timeout: testTimeout) == epoch)
      #expect(node.metrics.failures.failedHandlers == 0)
    }
  }

  @Test func `Handlers see the task-local values of the call that registered them`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await Self.$tenant.withValue(7) {
          try await node.serve(service, load: { _ in }, answer: { _, _, _ in Self.tenant })
        }
      }
      let tenant = try await cluster.nodes[0].ask(service, 0, key: "k", timeout: testTimeout)
      #expect(tenant == 7)
    }
  }

  @Test func `A limit below one is refused`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let handling = RequestHandling<Int>(concurrencyLimit: 0)
      let error = await #expect(throws: NodeError.self) {
        try await cluster.nodes[0].serve(
          service,
          handling: handling,
          load: { _ in },
          answer: { $2 }
        )
      }
      #expect(error?.code == .invalidChange && error?.value == "concurrencyLimit: 0")
    }
  }
}
