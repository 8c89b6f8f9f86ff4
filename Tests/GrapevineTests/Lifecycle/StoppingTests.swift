import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

@testable import Grapevine

/// Tests the steps by which a node stops, and handlers that don't stop.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct StoppingTests {
  private let ping: ClusterQuestion<Void, Void> = ClusterQuestion("ping")
  private let latch: Latch = Latch()

  @Test func `A leaving leader answers until its work has ended, and only then is replaced`()
    async throws
  {
    let steps = Locked<[String]>([])
    // Both nodes vote from the start. A sole voter would wait for a new roster before it leaves.
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      cluster.run { node in
        try node.answer(ping) { _, _ in }
        try await node.lead("cron", drain: testTimeout) { lock in
          steps.withLock { $0.append(node.name) }
          await lock.waitUntilLost()
          await latch.pass()
          steps.withLock { $0.append("held: \(lock.isHeld)") }
        }
      }
      try await cluster.until(timeout: testTimeout) { steps.withLock { $0.count == 1 } }
      let leader = try cluster.node(named: steps.withLock { $0[0] })
      let other = try #require(cluster.nodes.first { $0 !== leader })
      async let report = leader.leave()
      try await cluster.until(timeout: testTimeout) { latch.arrivals == 1 }
      await #expect(throws: Never.self) {
        try await other.ask(ping, (), to: leader.name, timeout: testTimeout)
      }
      latch.open()
      _ = try await report
      let all = try await cluster.until(steps.withLock { $0 }, timeout: testTimeout) {
        $0.count == 3
      }
      #expect(all == [leader.name, "held: true", other.name])
    }
  }

  @Test func `A hand-over cancels endless work, but lets a handler's work finish`() async throws {
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      let node = cluster.nodes[0]
      let placement = node.attach(Rendezvous<Peer>())
      try await node.withLocks(prefix: "ring", placement: placement, drain: testTimeout) { ring in
        let lock = try await ring.lock("key")
        try node.answer(ping) { _, _ in
          try await lock.perform {
            await latch.pass()
            try await Task.sleep(for: .milliseconds(50))
            try lock.check()
          }
        }
        async let request: Void = node.ask(ping, (), to: node.name, timeout: testTimeout)
        try await cluster.until(timeout: testTimeout) { latch.arrivals == 1 }
        try await lock.perform {
          try node.announceLeaving()
          await lock.waitUntilLost()
        }
        latch.open()
        try await request
      }
    }
  }

  @Test(arguments: [100, 2_000, 500_000])
  func `The last write that a leaving node accepts reaches all members`(size: Int) async throws {
    try await withTestCluster(size: 3, configure: tolerateStalls) { cluster in
      let node = cluster.nodes[2]
      try node.set("result", [UInt8](repeating: 1, count: size))
      let writer = Task {
        var count = 0
        while (try? node.set("count", "\(count + 1)")) != nil {
          count += 1
          await Task.yield()
        }
        return count
      }
      try await node.leave()
      node.close()
      let count = await writer.value
      for other in cluster.nodes {
        #expect(other.value(of: "result", member: node.name)?.count == size)
        #expect(other.text(of: "count", member: node.name) ?? "0" == "\(count)")
      }
    }
  }

  @Test func `A leaving node waits for its own calls, and refuses new ones`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let (caller, server) = (cluster.nodes[0], cluster.nodes[1])
      try server.answer(ping) { _, _ in await latch.pass() }
      async let call: Void = caller.ask(ping, (), to: server.name, timeout: testTimeout)
      try await cluster.until(timeout: testTimeout) { latch.arrivals == 1 }
      async let report = caller.leave()
      try await cluster.until(timeout: testTimeout) { caller.status == .left }
      let error = await #expect(throws: NodeError.self) {
        try await caller.ask(ping, (), to: server.name)
      }
      #expect(error?.code == .left && error?.mayHaveBeenHandled == false)
      #expect(!caller.localMember.hasLeft)
      latch.open()
      _ = try await (call, report)
    }
  }

  @Test func `A handler that makes its own node leave does not wait for itself`() async throws {
    try await withTestCluster(size: 2, configure: tolerateStalls) { cluster in
      let node = cluster.nodes[1]
      let (hasLeft, isAwaited) = (Locked(false), Locked<Bool?>(nil))
      try node.answer(ping) { _, _ in
        try await node.leave(drain: .zero) {
          // The next step waits until no question is open.
          let hasOpenQuestions = node.hub.messages.inspectReceivers(\.hasOpenQuestions)
          isAwaited.withLock { $0 = hasOpenQuestions }
        }
        hasLeft.withLock { $0 = !Task.isCancelled }
      }
      try? await cluster.nodes[0].ask(ping, (), to: node.name, timeout: testTimeout)
      try await cluster.until(timeout: testTimeout) { hasLeft.withLock { $0 } }
      #expect(isAwaited.withLock { $0 } == false)
    }
  }

  @Test func `Handlers that ignore their timeouts block no others, and are logged once`()
    async throws
  {
    let warnings = Warnings()
    defer { latch.open() }
    try await withTestCluster(size: 1, configure: warnings.configure) { cluster in
      let (node, question) = (cluster.nodes[0], ClusterQuestion<Bool, Void>("get"))
      try node.answer(question) { isStuck, _ in if isStuck { await latch.pass() } }
      // The timeout grows whenever a handler didn't start within it.
      var timeout = Duration.milliseconds(10)
      while case let arrivals = latch.arrivals, arrivals < 16, !Task.isCancelled {
        try? await node.ask(question, true, to: node.name, timeout: timeout)
        timeout = latch.arrivals == arrivals ? timeout * 2 : .milliseconds(10)
      }
      try await node.ask(question, false, to: node.name, timeout: testTimeout)
      await node.endHandlers()
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "a handler still") == 1 }
    }
  }

  @Test func `A crashed test node handles none of its queued messages`() async throws {
    try await withTestCluster(size: 1) { cluster in
      let (node, ticks, isCancelled) = (
        cluster.nodes[0], ClusterTopic<Void>("tick"), Locked<Bool?>(nil)
      )
      try node.receive(ticks) { _, _ in
        await latch.pass()
        isCancelled.withLock { $0 = Task.isCancelled }
      }
      for _ in 0..<10 { try node.broadcast(ticks, ()) }
      try await cluster.until(timeout: testTimeout) { latch.arrivals == 1 }
      cluster.crash(node)
      latch.open()
      try await cluster.until(timeout: testTimeout) { isCancelled.withLock { $0 } == true }
      #expect(latch.arrivals == 1)
    }
  }
}
