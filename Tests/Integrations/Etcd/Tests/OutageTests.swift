import Testing

@testable import GrapevineEtcd

@Suite(.timeLimit(.minutes(5))) final class OutageTests: Sendable {
  private let etcd: Etcd
  private let proxy: Proxy
  /// Doesn't go through the proxy.
  private let direct: EtcdLockStore

  init() async throws {
    etcd = try await Etcd.single()
    proxy = try Proxy(to: etcd)
    direct = try await connect(etcd.url)
  }

  @Test(arguments: [Proxy.Fault.hang, .loseResponses])
  func `A holder that is cut off loses its lock before the next grant, and recovers`(
    fault: Proxy.Fault
  )
    async throws
  {
    let store = try await connect(proxy.url) {
      ($0.leaseDuration, $0.lossMargin) = (.seconds(16), .seconds(8))
    }
    let holder = try await Caller(store).granted()
    proxy.fault = fault
    let epoch = try await Caller(direct).epoch
    #expect(holder.lossCount == 1 && !store.canGrant)
    #expect(!store.guarantees("key", epoch: try await holder.epoch))
    proxy.fault = nil
    try await eventually("the store has a new lease") { store.canGrant }
    direct.release("key", epoch: epoch)
    #expect(try await Caller(store).epoch > epoch)
  }

  @Test func `A lease's deadline is measured from the request, not from the response`() async throws
  {
    proxy.fault = .slowResponses
    var configuration = EtcdLockStore.Configuration(endpoints: [proxy.url], prefix: "locks")
    (configuration.requestTimeout, configuration.logSink) = (.seconds(4), nil)
    let session = try Session(configuration)
    Task { await session.run() }
    defer { session.close() }
    var deadlines: Set<ContinuousClock.Instant> = []
    try await eventually("the lease is granted and renewed") {
      guard let deadline = session.lease?.deadline else { return false }
      #expect(deadline <= .now + .seconds(8) - .milliseconds(240))
      deadlines.insert(deadline)
      return deadlines.count == 2
    }
  }

  @Test func `A waiter doesn't poll`() async throws {
    let epoch = try await Caller(direct).epoch
    let waiter = try await Caller(connect(proxy.url)).queued()
    var size = 0
    try await eventually("the store is silent", every: .seconds(3)) {
      exchange(&size, with: proxy.sentSize) == size
    }
    direct.release("key", epoch: epoch)
    _ = try await waiter.epoch
  }

  @Test func `A lock stays held beyond the lease duration when one endpoint hangs`() async throws {
    let store = try await connect(proxy.url, etcd.url) { $0.leaseDuration = .seconds(24) }
    let epoch = try await Caller(store).epoch
    let blocker = try await Caller(direct, "other").epoch
    let waiter = try await Caller(store, "other").queued()
    proxy.fault = .hang
    direct.release("other", epoch: blocker)
    try await Task.sleep(for: .seconds(25))
    _ = try await waiter.epoch
    #expect(store.guarantees("key", epoch: epoch))
    try await eventually("the hung connection is closed") { proxy.connectionCount == 0 }
  }

  @Test func `Closing doesn't try every endpoint again once all have failed`() async throws {
    let store = try await connect(proxy.url, proxy.url, proxy.url) {
      $0.leaseDuration = .seconds(6)
    }
    let epoch = try await Caller(store).epoch
    proxy.fault = .hang
    try await eventually("the lease is lost") { !store.guarantees("key", epoch: epoch) }
    try await Task.sleep(for: .seconds(8))
    // Four attempts would take 8 s.
    #expect(await ContinuousClock().measure { await store.close() } < .seconds(6))
  }

  @Test(arguments: [Proxy.Fault.hang, .reset])
  func `Connecting skips a broken endpoint, and names it if there is no other`(fault: Proxy.Fault)
    async throws
  {
    proxy.fault = fault
    _ = try await Caller(connect(proxy.url, etcd.url)).epoch
    let error = await #expect(throws: EtcdError.self) {
      try await connect(proxy.url) { $0.connectTimeout = .seconds(1) }
    }
    #expect(error?.code == .unavailable && error?.value == proxy.url)
    try await eventually("all connections are closed") { proxy.connectionCount == 0 }
  }

  @Test func `Locks, waiters and releases survive a restart of etcd`() async throws {
    let kept = try await Caller(direct, "kept").epoch
    let released = try await Caller(direct).epoch
    let waiter = try await Caller(direct).queued()
    try await etcd.kill()
    direct.release("key", epoch: released)
    let late = Caller(direct, "late")
    try await etcd.restart()
    _ = try await (waiter.epoch, late.epoch)
    #expect(direct.guarantees("kept", epoch: kept))
  }

  @Test func `Deletions that a broken watch missed are noticed after compaction`() async throws {
    let store = try await connect(proxy.url)
    let holder = try await Caller(store, "deleted").granted()
    let epoch = try await Caller(direct).epoch
    let waiter = try await Caller(store).queued()
    proxy.fault = .reset
    direct.release("key", epoch: epoch)
    try await etcd.control("del --prefix locks/deleted")
    try await etcd.waitForClaims(1)
    try await etcd.control("compact --physical \(Caller(direct, "latest").epoch)")
    proxy.fault = nil
    _ = try await waiter.epoch
    try await holder.waitForLoss()
  }

  @Test func `A claim whose response is lost is queued once, or removed if canceled`() async throws
  {
    let store = try await connect(proxy.url) { $0.requestTimeout = .seconds(15) }
    proxy.fault = .loseResponses
    let (kept, cancelled) = (Caller(store), Caller(store, "cancelled"))
    try await etcd.waitForClaims(2)
    cancelled.task.cancel()
    proxy.fault = nil
    store.release("key", epoch: try await kept.epoch)
    try await etcd.waitForClaims(0)
  }

  @Test func `A write that reaches etcd after its release doesn't block the queue`() async throws {
    let store = try await connect(proxy.url)
    proxy.fault = .delay("locks/key#")
    store.release("key", epoch: try await Caller(store).epoch)
    try await etcd.waitForClaims(0)
    #expect(proxy.hasDelayed)
    proxy.fault = nil
    try await eventually("the write is delivered") { proxy.connectionCount == 1 }
    #expect(try await etcd.claims() == [])
    _ = try await Caller(store).epoch
  }

  @Test func `A lock whose claim was retried is handed over while etcd is out of space`()
    async throws
  {
    let etcd = try await Etcd.single(["--quota-backend-bytes=100000"])
    let proxy = try Proxy(to: etcd)
    let store = try await connect(proxy.url)
    proxy.fault = .loseResponses
    let holder = Caller(store)
    try await etcd.waitForClaims(1)
    proxy.fault = nil
    let epoch = try await holder.epoch
    let waiter = try await Caller(connect(etcd.url)).queued()
    _ = try? await etcd.control("put large \(String(repeating: "x", count: 99_000))")
    #expect(try await etcd.control("alarm list").joined().contains("NOSPACE"))
    store.release("key", epoch: epoch)
    #expect(try await waiter.epoch > epoch)
    withExtendedLifetime(proxy) {}
  }
}

@Suite(.timeLimit(.minutes(5))) struct ClusterTests {
  /// The leader may or may not revoke the lease when it resumes.
  @Test func `After the leader has stalled, a key has one holder with the highest epoch`()
    async throws
  {
    let members = try await Etcd.cluster()
    var (leaders, followers): ([Etcd], [Etcd]) = ([], [])
    for member in members {
      let isLeader = try await member.metric("etcd_server_is_leader") == 1
      if isLeader { leaders.append(member) } else { followers.append(member) }
    }
    let leader = try #require(leaders.first)
    let first = try await connect(followers[0].url) { $0.leaseDuration = .seconds(10) }
    let second = try await connect(followers[1].url)
    let holder = try await Caller(first).granted()
    let waiter = try await Caller(second).queued()
    leader.pause()
    try await Task.sleep(for: .seconds(13))
    leader.resume()
    try await Task.sleep(for: .seconds(2))
    let epoch = try await holder.epoch
    try await eventually("the key has one holder") {
      first.guarantees("key", epoch: epoch) != waiter.isGranted
    }
    first.release("key", epoch: epoch)
    #expect(try await waiter.epoch > epoch)
    withExtendedLifetime(members) {}
  }

  @Test func `A lock survives the crash of each etcd member, and a period without a leader`()
    async throws
  {
    let members = try await Etcd.cluster()
    let store = try await connect(members[0].url, members[1].url, members[2].url)
    let kept = try await Caller(store, "kept").epoch
    var epoch = try await Caller(store).epoch
    for victims in members.map({ [$0] }) + [Array(members[1...])] {
      let waiter = try await Caller(store).queued()
      for victim in victims { try await victim.kill() }
      store.release("key", epoch: epoch)
      if victims.count > 1 {
        try await Task.sleep(for: .seconds(3))
        #expect(!waiter.isGranted)
        try await Etcd.start(members)
      }
      #expect(try await waiter.epoch > epoch)
      epoch = try await waiter.epoch
      try await Etcd.start(members)
    }
    #expect(store.guarantees("kept", epoch: kept))
  }
}
