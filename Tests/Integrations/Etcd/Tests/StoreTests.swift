import GrapevineEtcd
import Testing

@Suite(.serialized, .timeLimit(.minutes(5))) final class StoreTests: Sendable {
  private let etcd: Etcd
  private let store: EtcdLockStore

  init() async throws {
    etcd = try await Etcd.single()
    store = try await connect(etcd.url)
  }

  @Test func `Callers get a lock one by one, in order, with rising epochs`() async throws {
    #expect(store.canGrant)
    let other = try await connect(etcd.url)
    let stores = [store, other, other, store, other]
    var callers: [Caller] = []
    for store in stores { callers.append(try await Caller(store).queued()) }
    var last: UInt64 = 0
    for (index, store) in stores.enumerated() {
      let epoch = try await callers[index].epoch
      #expect(try await etcd.claims().count == stores.count - index)
      #expect(callers.count(where: \.isGranted) == index + 1)
      #expect(epoch > last && store.guarantees("key", epoch: epoch))
      store.release("key", epoch: epoch)
      #expect(!store.guarantees("key", epoch: epoch))
      last = epoch
    }
    try await etcd.waitForClaims(0)
    #expect(callers.allSatisfy { $0.lossCount == 0 })
  }

  @Test func `Similar keys and nested prefixes don't collide`() async throws {
    var held: [(store: EtcdLockStore, key: String, epoch: UInt64)] = []
    for store in [try await connect(etcd.url) { $0.prefix = "locks/a" }, store] {
      for key in ["a/b", "a#", "a/", "a", "b", "a%2fb", "", "\0", "é", "e\u{301}"] {
        held.append((store, key, try await Caller(store, key).epoch))
      }
    }
    for (store, key, epoch) in held { #expect(store.guarantees(key, epoch: epoch), "\(key)") }
  }

  @Test func `A key at the size limit is accepted, and a longer one is rejected`() async throws {
    let key = String(repeating: "/", count: EtcdLockStore.keySizeLimit)
    _ = try await Caller(store, key).epoch
    let error = await #expect(throws: EtcdError.self) { try await Caller(store, key + "x").epoch }
    #expect(error?.code == .invalidKey && error?.value == key + "x")
  }

  @Test func `Releasing an old epoch leaves the later lock alone`() async throws {
    let old = try await Caller(store).epoch
    store.release("key", epoch: old)
    let new = try await Caller(store).epoch
    store.release("key", epoch: old)
    #expect(try await etcd.claims().count == 1)
    #expect(store.guarantees("key", epoch: new))
  }

  @Test func `A caller that is cancelled at any moment leaves no key behind`() async throws {
    let epoch = try await Caller(store).epoch
    for step in 0..<60 {
      let caller = Caller(store)
      try await Task.sleep(for: .microseconds(step * step * 3))
      caller.task.cancel()
      await #expect(throws: CancellationError.self) { try await caller.epoch }
    }
    try await etcd.waitForClaims(1)
    #expect(store.guarantees("key", epoch: epoch))
  }

  @Test func `If the etcd keys are deleted, the holder loses its lock and the waiter requeues`()
    async throws
  {
    let holder = try await Caller(store).granted()
    let waiter = try await Caller(store).queued()
    try await etcd.control("del --prefix locks/")
    try await holder.waitForLoss()
    #expect(!store.guarantees("key", epoch: try await holder.epoch))
    #expect(store.guarantees("key", epoch: try await waiter.queued().epoch))
  }

  @Test func `A revoked lease is noticed and replaced`() async throws {
    let holder = try await Caller(store).granted()
    for lease in try await etcd.control("lease list").dropFirst() {
      try await etcd.control("lease revoke \(lease)")
    }
    try await holder.waitForLoss()
    #expect(try await Caller(store).epoch > holder.epoch)
  }

  @Test func `Closing frees the locks and fails the waiters, even in a canceled task`()
    async throws
  {
    let holder = try await Caller(store).granted()
    let waiter = try await Caller(store).queued()
    await Task {
      withUnsafeCurrentTask { $0?.cancel() }
      await store.close()
    }.value
    #expect(holder.lossCount == 1 && !store.canGrant)
    try await etcd.waitForClaims(0)
    for caller in [waiter, Caller(store)] {
      let error = await #expect(throws: EtcdError.self) { try await caller.epoch }
      #expect(error?.code == .closed)
    }
  }

  @Test func `A store that is deinitialized frees its locks`() async throws {
    _ = try await connect(etcd.url).acquire("key") {}
    try await etcd.waitForClaims(0)
  }

  @Test func `500 locks pass to another store when the holding store closes`() async throws {
    let other = try await connect(etcd.url)
    for holder in (0..<500).map({ Caller(store, "\($0)") }) { _ = try await holder.epoch }
    let waiters = (0..<500).map { Caller(other, "\($0)") }
    for waiter in waiters { #expect(try await !waiter.queued().isGranted) }
    await store.close()
    for waiter in waiters { _ = try await waiter.epoch }
  }
}
