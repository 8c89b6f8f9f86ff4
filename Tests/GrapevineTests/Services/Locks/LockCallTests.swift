import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

/// Tests how the tasks of one process share the locks of a ring.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LockCallTests {
  private func withRing(_ body: (LockRing, Node) async throws -> Void) async throws {
    let node = try makeNode("a", stopTimers)
    try await node.withLocks(prefix: "ring") { try await body($0, node) }
  }

  @Test func `Tasks get a key one after the other, also if some give up`() async throws {
    let epochs: Locked<[UInt64]> = Locked([])
    try await withRing { ring, _ in
      try await withThrowingDiscardingTaskGroup { group in
        for _ in 0..<40 {
          group.addTask {
            if (try? await ring.lock("key", timeout: .zero)) != nil { ring.unlock("key") }
            let lock = try await ring.lock("key")
            let before = epochs.withLock { $0 }
            await Task.yield()
            epochs.withLock { $0 = before + [lock.epoch] }
            ring.unlock("key")
          }
        }
      }
      #expect(ring.heldKeys.isEmpty)
    }
    #expect(epochs.withLock { Set($0).count == 40 && $0 == $0.sorted() })
  }

  @Test func `A second call that times out names the first`() async throws {
    try await withRing { ring, _ in
      let lock = try await ring.lock("key")
      let error = await #expect(throws: NodeError.self) {
        try await ring.lock("key", timeout: .milliseconds(10))
      }
      #expect(error?.reason.contains("another `lock`") == true && lock.isHeld)
    }
  }

  @Test func `A late unlock doesn't end the next task's lock`() async throws {
    try await withRing { ring, _ in
      let lost = try await ring.lock("key")
      let next = Task { try await ring.lock("key") }
      lost.renew()
      await lost.waitUntilLost()
      let lock = try await next.value
      ring.unlock("key")
      #expect(lock.isHeld)
      ring.unlock("key")
      #expect(!lock.isHeld)
    }
  }

  @Test func `A late unlock from a third task doesn't end the next lock either`() async throws {
    try await withRing { ring, _ in
      let lost = try await Task { try await ring.lock("key") }.value
      lost.release()
      let lock = try await Task { try await ring.lock("key") }.value
      ring.unlock("key")
      #expect(lock.isHeld)
      ring.unlock("key")
      #expect(!lock.isHeld)
    }
  }

  @Test func `A served key and a locked key wait for each other`() async throws {
    let epochs: Locked<[UInt64]> = Locked([])
    try await withRing { ring, _ in
      let first = try await ring.lock("key")
      let serving = Task {
        try await ring.serve(["key", "other"]) { lock in epochs.withLock { $0.append(lock.epoch) } }
      }
      try await eventually("the other key is served") { epochs.withLock { $0.count == 1 } }
      ring.unlock("key")
      try await eventually("both are served") { epochs.withLock { $0.count == 2 } }
      #expect(epochs.withLock { $0[1] } > first.epoch)
      await #expect(throws: NodeError.self) {
        try await ring.lock("key", timeout: .milliseconds(10))
      }
      serving.cancel()
      #expect(try await ring.lock("key").epoch > epochs.withLock { $0[1] })
    }
  }

  @Test(arguments: [false, true])
  func `Neither an unlock nor the ring's end takes a lock from running work`(unlocks: Bool)
    async throws
  {
    let (hasBegun, wasHeld): (Locked<Bool>, Locked<Bool?>) = (Locked(false), Locked(nil))
    try await withRing { ring, _ in
      let lock = try await ring.lock("key")
      Task {
        try await lock.perform {
          hasBegun.withLock { $0 = true }
          try? await Task.sleep(for: .seconds(3_600))
          wasHeld.withLock { $0 = lock.isHeld }
        }
      }
      try await eventually("it has begun") { hasBegun.withLock { $0 } }
      if unlocks { ring.unlock("key") }
    }
    #expect(wasHeld.withLock { $0 } == true)
  }

  @Test func `A leave waits for another task's unlock, but not for its own task's`() async throws {
    try await withRing { ring, node in
      let other = Task {
        let lock = try await ring.lock("other")
        defer { ring.unlock("other") }
        try await eventually("the node hands it over") { lock.isDraining }
        try await Task.sleep(for: .milliseconds(200))
        return lock.isHeld
      }
      _ = try await ring.lock("own")
      try await eventually("both are held") { ring.heldKeys.count == 2 }
      try await node.leave()
      #expect(try await other.value)
    }
  }
}
