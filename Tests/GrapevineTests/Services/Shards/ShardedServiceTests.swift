import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import TestSupport
import TestNodes
import Testing

@testable import Grapevine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct ShardedServiceTests {
  private let single: ShardedQuestion<Void, String> = ClusterQuestion("who").sharded(into: 1)
  private let latch: Latch = Latch()

  /// Answers with the node's name; the key "slow" waits for the latch first.
  @Sendable private func serveName(on node: Node) async throws {
    try await node.serve(single, handling: .init(ordersKeys: false)) { _ in
      node.name
    } answer: { name, key, _ in
      if key == "slow" { await latch.pass() }
      if key == "bad" { throw JoinFailure.busy }
      try Task.checkCancellation()
      return name
    }
  }

  private func ask(_ node: Node, _ key: String, timeout: Duration = testTimeout) async throws
    -> String
  {
    try await node.ask(single, (), key: key, timeout: timeout)
  }

  private func failure(_ node: Node, _ key: String, timeout: Duration = testTimeout) async throws
    -> NodeError
  {
    try await #require(throws: NodeError.self) { try await ask(node, key, timeout: timeout) }
  }

  /// Returns the holder of the only shard, and another node.
  private func start(_ cluster: TestCluster) async throws -> (holder: Node, other: Node) {
    cluster.run(serveName)
    #expect(try await ask(cluster.nodes[0], "") == "node-1")
    let other = try await cluster.add()
    try await cluster.until(timeout: testTimeout) {
      cluster.nodes[0].joinedRings.withLock { Array($0) }.first?.memberIDs.count == 2
    }
    return (cluster.nodes[0], other)
  }

  @Test(.slow)
  func `Counters that are saved only when they move miss no request in a rolling update`()
    async throws
  {
    let counters = ClusterQuestion<Void, Int>("count").sharded(into: 8)
    let (saved, isDone) = (Locked<[String: [String: Int]]>([:]), Locked(false))
    try await withTestCluster(size: 3, configure: tolerateStalls) { cluster in
      let gateway = cluster.nodes[0]
      cluster.run { node in
        guard node !== gateway else { return }
        try await node.serve(counters, drain: testTimeout) { lock in
          (lock: lock, counts: Locked(saved.withLock { $0[lock.key] } ?? [:]))
        } answer: { shard, key, _ in
          try await Task.sleep(for: .milliseconds(5))
          #expect(shard.lock.key == counters.shard(of: key))
          return shard.counts.withLock { counts in
            counts[key, default: 0] += 1
            return counts[key, default: 0]
          }
        } unload: { shard in
          guard shard.lock.isHeld, !Task.isCancelled else { return }
          saved.withLock { $0[shard.lock.key] = shard.counts.withLock { $0 } }
        }
      }
      let clients = (0..<12).map { key in
        Task {
          for count in 1... {
            let answer = try await gateway.ask(counters, (), key: "\(key)", timeout: testTimeout)
            #expect(answer == count)
            if isDone.withLock({ $0 }) { break }
          }
        }
      }
      _ = try await gateway.ask(counters, (), key: "first", timeout: testTimeout)
      for _ in 0..<3 {
        try await cluster.add()
        try await cluster.nodes[1].leave()
      }
      isDone.withLock { $0 = true }
      for client in clients { try await client.value }
      #expect(!saved.withLock { $0.isEmpty })
    }
  }

  @Test func `A move waits for a slow key, and serves the other keys meanwhile`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let (holder, other) = try await start(cluster)
      async let slow = ask(other, "slow")
      try await cluster.until(timeout: testTimeout) { latch.arrivals == 1 }
      let lock = try #require(holder.joinedRings.withLock { Array($0) }[0].heldLock(of: "who-0"))
      try holder.announceLeaving()
      try await cluster.until(timeout: testTimeout) { lock.isDraining }
      #expect(try await ask(other, "quick") == holder.name)
      latch.open()
      #expect(try await slow == holder.name)
      try await cluster.until(timeout: testTimeout) { !lock.isHeld }
      #expect(try await ask(other, "slow") == other.name)
    }
  }

  @Test(.slow) func `A stuck request keeps its shard, which a problem names`() async throws {
    defer { latch.open() }
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      let (holder, other) = try await start(cluster)
      while latch.arrivals == 0 {
        _ = try await failure(other, "slow", timeout: .milliseconds(100))
      }
      async let report = holder.leave()
      try await cluster.until(timeout: testTimeout) {
        holder.problems.contains { $0.kind == .drain && "\($0)".contains("who-0") }
      }
      #expect(try await ask(other, "quick") == holder.name)
      latch.open()
      _ = try await report
      #expect(try await ask(other, "quick") == other.name)
    }
  }

  @Test func `A request that outlasts the drain period is not acknowledged after the unload`()
    async throws
  {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let node = cluster.nodes[0]
      let request = Task { try await failure(node, "slow") }
      try await node.serve(single, drain: .seconds(1)) { _ in
      } answer: { _, _, _ in
        try node.announceLeaving()
        await latch.pass()
        return "too late"
      } unload: { _ in
        latch.open()
        _ = await request.result
      }
      #expect(try await request.value.callFailure?.reason == .handlerFailed)
    }
  }

  @Test func `A key with more requests than any limit delays no other key`() async throws {
    let configure: @Sendable (inout Node.Configuration) -> Void = {
      stopTimers(&$0)
      ($0.watcherQueueLimit, $0.gossip.messages.callLimit) = (30, 4)
    }
    try await withTestCluster(size: 1, configure: configure) { cluster in
      let (holder, other) = try await start(cluster)
      let slow = (0..<100).map { _ in Task { try await ask(other, "slow") } }
      try await cluster.until(timeout: testTimeout) { latch.arrivals >= 15 }
      #expect(try await ask(other, "quick") == holder.name && latch.arrivals == 15)
      latch.open()
      for task in slow { #expect(try await task.value == holder.name) }
      #expect(latch.arrivals == 100)
    }
  }

  @Test func `A request and its answer may have a whole MiB, whatever the key`() async throws {
    let echo = ClusterQuestion<[UInt8], [UInt8]>("echo").sharded(into: 1)
    let request = (0..<ClusterMessage.payloadSizeLimit).map { UInt8($0 % 251) }
    try await withTestCluster(size: 2, configure: stopTimers) { cluster in
      let (holder, caller) = (cluster.nodes[0], cluster.nodes[1])
      let server = Task { try await holder.serve(echo, load: { _ in }, answer: { $2 }) }
      defer { server.cancel() }
      for key in ["", String(repeating: "k", count: 65_535)] {
        let answer = try await caller.ask(echo, request, key: key, timeout: testTimeout)
        #expect(answer == request)
      }
      let error = await #expect(throws: NodeError.self) {
        try await caller.ask(echo, request + [0], key: "k", timeout: testTimeout)
      }
      #expect(error?.reason == "the payload has 1048577 bytes: at most 1048576 are allowed")
    }
  }

  @Test(.slow) func `A request that may have been handled is reported, and not repeated`()
    async throws
  {
    defer { latch.open() }
    try await withTestCluster(size: 1, configure: tolerateStalls) { cluster in
      let (holder, other) = try await start(cluster)
      let thrown = try await failure(other, "bad")
      #expect(thrown.callFailure?.reason == .handlerFailed && thrown.mayHaveBeenHandled)
      let (cancelled, cut) = (
        Task { try await failure(other, "slow") }, Task { try await failure(other, "slow") }
      )
      try await cluster.until(timeout: testTimeout) { latch.arrivals == 2 }
      cancelled.cancel()
      #expect(try await cancelled.value.mayHaveBeenHandled)
      cluster.crash(holder)
      try await cluster.add(named: holder.name)
      #expect(try await cut.value.mayHaveBeenHandled)
      _ = try await ask(other, "quick")
      #expect(latch.arrivals == 2)
      latch.open()
    }
  }

  @Test func `An answer is withheld if the lock has ended during the request`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(single) {
          $0
        } answer: { lock, key, _ in
          if key == "lose" { lock.release() }
          return "\(lock.epoch)"
        }
      }
      let epoch = try await ask(cluster.nodes[0], "")
      #expect(
        try await failure(cluster.nodes[0], "lose").reason.contains("ended during the request")
      )
      #expect(try await ask(cluster.nodes[0], "") != epoch)
    }
  }

  @Test(arguments: [false, true])
  func `A request waits for a holder, and for a load that fails at first`(renews: Bool) async throws
  {
    let (warnings, attempts) = (Warnings(), Locked(0))
    try await withTestCluster(size: 1) {
      stopTimers(&$0)
      $0.logSink = warnings
    } _: { cluster in
      let early = try await failure(cluster.nodes[0], "k", timeout: .milliseconds(10))
      #expect(early.code == .notHandled && !early.mayHaveBeenHandled && early.value == "k")
      async let answer = ask(cluster.nodes[0], "k")
      cluster.run { node in
        try await node.serve(single) { lock in
          guard attempts.withLock({ exchange(&$0, with: $0 + 1) }) == 2 else {
            if renews { lock.renew() }
            throw JoinFailure.busy
          }
        } answer: { _, key, _ in
          key
        }
      }
      #expect(try await answer == "k")
      try await cluster.until(timeout: testTimeout) { warnings.count(of: "a shard failed") == 1 }
    }
  }

  @Test func `Wrong numbers of shards and oversized keys are refused`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let server = cluster.nodes[0]
      cluster.run { if $0 === server { try await serveName(on: $0) } }
      _ = try await ask(server, String(repeating: "k", count: 65_535))
      #expect(
        try await failure(server, String(repeating: "k", count: 65_536)).code == .invalidMessage
      )
      let other = try await cluster.add()
      for count in [-1, 0, 2, 4_097] {
        let wrong = single.base.sharded(into: count)
        let error = await #expect(throws: NodeError.self) {
          try await other.serve(wrong) { _ in
          } answer: { _, _, _ in
            ""
          }
        }
        #expect(error?.code == .invalidChange && error?.value.hasPrefix("\(count)") == true)
      }
      let double = single.base.sharded(into: 2)
      let key = try #require((0..<64).map { "\($0)" }.first { double.shard(of: $0) == "who-0" })
      let error = await #expect(throws: NodeError.self) {
        try await other.ask(double, (), key: key, timeout: testTimeout)
      }
      #expect(error?.code == .notHandled && error?.reason.hasSuffix("the caller 2") == true)
      let stray = try #require((0..<64).map { "\($0)" }.first { double.shard(of: $0) == "who-1" })
      let vacant = await #expect(throws: NodeError.self) {
        try await other.ask(double, (), key: stray, timeout: .milliseconds(10))
      }
      #expect(vacant?.reason.hasSuffix("a different number") == true)
    }
  }

  @Test func `The choice of a shard keeps its format`() {
    // The XXH64 of no bytes is 0xEF46DB3751D8E999.
    #expect(single.base.sharded(into: 4_096).shard(of: "") == "who-\(0x999)")
  }

  @Test func `A request can ask its own key while the shard waits to move`() async throws {
    let countdown = ClusterQuestion<Int, Int>("countdown").sharded(into: 1)
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let node = cluster.nodes[0]
      async let depth = node.ask(countdown, 3, key: "k", timeout: testTimeout)
      try await node.serve(countdown, drain: .seconds(600)) {
        $0
      } answer: { lock, key, count in
        try node.announceLeaving()
        try await cluster.until(timeout: testTimeout) { lock.isDraining }
        return count == 0
          ? 0 : try await node.ask(countdown, count - 1, key: key, timeout: testTimeout) + 1
      }
      #expect(try await depth == 3)
    }
  }

  @Test(arguments: [false, true])
  func `A caller's timeout leaves the memory equal to the storage`(isStuck: Bool) async throws {
    let (stored, endCount, loadCount) = (Locked(0), Locked(0), Locked(0))
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(single, drain: isStuck ? .seconds(1) : testTimeout) { _ in
          loadCount.withLock { $0 += 1 }
          return Locked(stored.withLock { $0 })
        } answer: { memory, key, _ in
          guard key == "add" else { return "\(memory.withLock { $0 })" }
          defer { endCount.withLock { $0 += 1 } }
          stored.withLock { $0 += 1 }
          // The handler must outlast the caller's timeout.
          if !isStuck { await latch.pass() }
          try await Task.sleep(for: isStuck ? testTimeout : .milliseconds(200))
          memory.withLock { $0 += 1 }
          return ""
        }
      }
      while stored.withLock({ $0 }) == 0 {
        _ = try await failure(cluster.nodes[0], "add", timeout: .milliseconds(100))
      }
      latch.open()
      try await cluster.until(timeout: testTimeout) {
        endCount.withLock { $0 } == stored.withLock { $0 }
          && loadCount.withLock { $0 > 1 } == isStuck
      }
      #expect(try await ask(cluster.nodes[0], "read") == "\(stored.withLock { $0 })")
    }
  }

  @Test func `An unload that asks its own shard is refused`() async throws {
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      let (node, reason) = (cluster.nodes[0], Locked<String?>(nil))
      try await node.serve(single, drain: .seconds(600)) { _ in
        try node.announceLeaving()
      } answer: { _, key, _ in
        key
      } unload: { _ in
        let error = try? await failure(node, "k")
        reason.withLock { $0 = error?.reason }
      }
      #expect(reason.withLock { $0 }?.contains("is being unloaded") == true)
    }
  }

  @Test func `A crashed test node unloads no shard`() async throws {
    let unloadCount = Locked(0)
    try await withTestCluster(size: 1, configure: stopTimers) { cluster in
      cluster.run { node in
        try await node.serve(single) { _ in
        } answer: { _, key, _ in
          key
        } unload: { _ in
          unloadCount.withLock { $0 += 1 }
        }
      }
      _ = try await ask(cluster.nodes[0], "k")
      cluster.crash(cluster.nodes[0])
    }
    #expect(unloadCount.withLock { $0 } == 0)
  }
}
