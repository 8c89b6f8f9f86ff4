import Glibc
import Grapevine
import GrapevineTransport
import TestSupport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct StoreReleaseTests {
  private final class SlowStore: LockStore {
    let released: Locked<[String]> = Locked([])

    func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) -> UInt64 { 1 }

    func release(_ key: String, epoch: UInt64) {
      usleep(50_000)
      released.withLock { $0.append(key) }
    }
  }

  @Test func `withLocks returns only when the store has released its locks`() async throws {
    let (store, hasBegun) = (SlowStore(), Latch())
    try await makeNode(nil, stopTimers).withLocks(prefix: "ring", store: store) { ring in
      let lock = try await ring.lock("key")
      Task {
        try? await lock.perform {
          hasBegun.open()
          try await Task.sleep(for: endless)
        }
      }
      await hasBegun.pass()
    }
    #expect(store.released.withLock { $0 } == ["key"])
  }
}
