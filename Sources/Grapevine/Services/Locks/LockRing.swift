import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// A group of nodes that divide locks among themselves, so that one node at a time works on a key.
///
/// The members of a ring are the live nodes that are inside `withLocks` with the same prefix. All
/// of them compute the same *owner* for a key. The *holder* is the member that has the key's lock.
/// When a key's owner changes, the holder keeps the key until the new owner is ready for it.
public final class LockRing: Sendable {
  /// The ring's name, the same on all its members.
  public let prefix: String

  private let name: String
  private let runtime: NodeRuntime
  private let hub: NodeHub
  private let loop: Node.Loop
  private let peerPublisher: PeerPublisher
  private let scope: LockScope
  private let terms: RingTerms
  private let joinedRings: Locked<ObjectList<LockRing>>
  private let driver: RingDriver
  /// What a stop must wait for after the hand-over, while the node still answers calls.
  let lastWork: Locked<(@Sendable () async -> Void)?> = Locked(nil)

  /// Creates a ring that the node hasn't joined yet; `drain` is nil if it has no drain period.
  init(node: Node, rules: RingRules, drain: Duration?, store: (any LockStore)?) throws(NodeError) {
    prefix = rules.prefix
    name = node.name
    runtime = node.runtime
    hub = node.hub
    loop = node.loop
    peerPublisher = node.peerPublisher
    scope = LockScope(prefix: prefix)
    let settings = runtime.inspectEngine { engine, _ in engine.configuration }
    try rules.check(drain: drain, store: store, settings)
    let timing = HandOverTiming(drain: drain, settings)
    let patience = Duration(timing.patience)
    var terms = RingTerms(name: prefix, drain: patience, majorityOf: rules.majorityOf)
    terms.usesEngine = store == nil
    self.terms = terms
    joinedRings = node.joinedRings
    let handOver = HandOver(
      rules: rules,
      timing: timing,
      valueSizeLimit: settings.valueSizeLimit,
      readyAt: .never,
      now: MonotonicClock.now()
    )
    let store = store ?? GossipLockStore(prefix: prefix, node: node)
    let log = RingLog(ring: prefix, drain: patience, hub: hub)
    driver = RingDriver(handOver, store: store, log: log) { [runtime, peerPublisher, scope] value in
      Self.publish(runtime, peerPublisher) { engine, now in
        // Announcing after the ring has ended would make the node a member again.
        if !Task.isCancelled { engine.announce(value, in: scope, now: now) }
      }
    }
  }
}

// MARK: Owners and holders

extension LockRing {
  /// The members of the ring, this node included, sorted by name.
  public var memberIDs: [MemberID] { read { $0.view.members.map(\.id) } }

  /// Whether keys are placed by the `placement` given to `withLocks`.
  ///
  /// It is false while any member has no placement or a different one, such as during a rolling
  /// upgrade.
  public var usesPlacement: Bool { read { $0.view.usesPlacement } }

  /// The member that owns `key`; nil if all members are about to leave.
  public func owner(of key: String) -> Peer? {
    let key = RingKey(key, prefix: prefix)
    return read { ring in ring.view.owner(of: key).map { ring.view.members[$0].peer() } }
  }

  /// Whether this node owns `key`, based on the members that it knows.
  public func owns(_ key: String) -> Bool { owner(of: key)?.isSelf == true }

  /// The member that holds the lock of `key` as far as this node knows, or nil if none does.
  ///
  /// The key may move before a request arrives there. A ``ShardedQuestion`` handles that for you.
  ///
  /// A member that holds more keys than it can announce counts as the holder of every key that it
  /// owns.
  public func holder(of key: String) -> Peer? {
    let key = RingKey(key, prefix: prefix)
    let isHeld = driver.lock(of: key)?.isHeld == true
    return read { (isHeld ? $0.view.members.first(where: \.isSelf) : $0.otherHolder(of: key)) }?
      .peer()
  }

  /// The lock of `key`, if this node holds it; any number of tasks can share it.
  public func heldLock(of key: String) -> OwnershipLock? {
    guard let lock = driver.lock(of: RingKey(key, prefix: prefix)), lock.isHeld else { return nil }
    lock.markShared()
    return lock
  }

  /// The keys whose locks this node holds, in no particular order.
  public var heldKeys: [String] { driver.locks.filter(\.isHeld).map(\.key) }

  /// The maximum number of keys that can be distributed evenly.
  ///
  /// Each key needs 16 bytes of ``/GrapevineCore/GossipConfiguration/valueSizeLimit``. A member
  /// announces additional held keys as long as they fit in that limit, at 8 bytes each.
  public static var listedKeyLimit: Int { RingAnnouncement.lockLimit }

  /// Whether this node does its part in a sharded service.
  var canServe: Bool {
    read { ring in
      // The next servers may start only once this one is ready, and a majority needs them.
      let count = ring.view.members.count
      return ring.canServe || count > 0 && count <= (ring.view.rules.majorityOf ?? 0) / 2
    }
  }

  /// Updates the `HandOver` state with the latest members, and then passes that state to `body`.
  private func read<Result>(_ body: (inout HandOver) -> Result) -> Result {
    refreshMembers()
    return driver.read(body)
  }

  private func refreshMembers() { driver.update(to: peerPublisher.changeCount, snapshot: snapshot) }

  private func snapshot() -> RingSnapshot {
    runtime.inspectEngine { engine, now in engine.snapshot(of: scope, now: now) }
  }
}

// MARK: Locking

extension LockRing {
  /// Waits until this node holds the lock of `key`, either as the owner or as a stand-in.
  ///
  /// A stand-in holds a key while the key's owner can't. If another `lock` call of this node has
  /// the key, this one waits for its ``unlock(_:)``, or for the end of that lock. It also waits
  /// while this node serves the key.
  ///
  /// The key doesn't move before you unlock it, unless you await ``OwnershipLock/waitUntilLost()``
  /// or the move cancels your ``OwnershipLock/perform(_:)``.
  ///
  /// - Parameters:
  ///   - key: The key, without the ring's prefix.
  ///   - timeout: The maximum time to wait, or nil for no limit.
  /// - Returns: The lock, which the node holds until it releases it, hands it over or loses it.
  /// - Throws: Any error from the store, or ``NodeError`` with one of these codes:
  ///   - `lockNotHeld` if the timeout expired.
  ///   - `left` or `nameTaken` if the node has left or lost its name.
  ///   - `closed` if the node was closed or the ring has ended.
  ///   - `cancelled` if the task was cancelled.
  public func lock(_ key: String, timeout: Duration? = nil) async throws -> OwnershipLock {
    guard !Task.isCancelled else { throw NodeError.cancelled(name) }
    try hub.checkActive(name)
    refreshMembers()
    let (key, call) = (RingKey(key, prefix: prefix), LockCalls.Call())
    // This ends a lock that the store no longer guarantees.
    let isHeld = driver.lock(of: key)?.isHeld == true
    var timer: Task<Void, Never>?
    driver.add(call, for: key)
    if let timeout {
      timer = Task {
        await loop.sleep(for: timeout)
        driver.fail(call, for: key, .lockNotHeld(key.name, isTakenHere: driver.isTaken(key.lock)))
      }
    } else if isHeld {
      timer = Task {
        await loop.sleep(for: HandOverTiming.defaultPatience)
        if !Task.isCancelled, driver.mayNeverPass(key.lock, to: call.task) {
          driver.log.recordRelock(of: key.name)
        }
      }
    }
    defer { timer?.cancel() }
    return try await call.result.value { driver.fail(call, for: key, .cancelled(name)) }.get()
  }

  /// Releases the lock of `key`, if this node holds it.
  ///
  /// Work that still runs under the lock is cancelled, and keeps the lock until it has ended. If
  /// the caller's own lock has already ended, the call leaves the key's next lock alone.
  public func unlock(_ key: String) { driver.unlock(RingKey(key, prefix: prefix)) }

  /// Runs `body` whenever this node gets the lock of one of `keys`, until the node leaves.
  ///
  /// `body` is cancelled as in ``OwnershipLock/perform(_:)``, and errors that it throws after
  /// cancellation are ignored. If `body` returns without being cancelled, the node keeps the lock.
  /// After ``Node/announceLeaving()``, this call returns as soon as the node has handed over all
  /// its keys.
  ///
  /// If the call is cancelled or `body` throws, all other work is cancelled, and each key moves to
  /// another member as soon as the work on that key has ended. The call doesn't wait for work that
  /// has outlasted both its lock and the ring's drain period, or 10 s if the ring has none.
  ///
  /// The node also acquires any of `keys` that another member owns but doesn't request.
  ///
  /// - Throws: The first error from `body` that isn't ignored, any error that ``lock(_:timeout:)``
  ///   throws, or `CancellationError`. Errors from a store of your own are logged and retried.
  public func serve(
    _ keys: [String],
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void
  ) async throws {
    try await serve(keys, onGrant: { _ in }, body)
  }

  func serve(
    _ keys: [String],
    onGrant: @escaping @Sendable (OwnershipLock) -> Void,
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void
  ) async throws {
    try Task.checkCancellation()
    do {
      try hub.checkActive(name)
      refreshMembers()
      let server = try KeyServer(keys, prefix: prefix, onGrant: onGrant)
      let supervision = Task { [hub] in
        guard let shutdown = hub.taskShutdown.withLock({ $0 }) else { return }
        try await shutdown()
        // A leaving node hands its keys over, which ends the call too.
        if !read({ $0.view.isLeaving }) { server.finish(.success(())) }
      }
      defer { supervision.cancel() }
      try await server.run(body, with: driver)
    } catch let error as NodeError where error.code == .left {}
  }
}

// MARK: Membership

extension LockRing {
  /// The interval at which a store's `canGrant` is polled.
  ///
  /// The default store needs no polling, since the engine reports when it can grant locks.
  private static let storePollInterval = Duration.milliseconds(200)

  /// Makes the node a member of the ring while `body` runs.
  func run<Result>(_ body: (LockRing) async throws -> Result) async throws -> Result {
    guard !hub.isClosed else { throw NodeError.closed(name) }
    // The first announcement needs the members, to find this node's place in their line.
    let members = snapshot()
    driver.update { $0.update(members, now: $1) }
    // A majority ring's lease comes only after joining.
    if terms.majorityOf == nil { updateReadiness() }
    let first = driver.read { $0.firstAnnouncement() }
    do {
      try Self.publish(runtime, peerPublisher) { (engine, now) throws(StateError) in
        try engine.joinRing(scope, terms, announcing: first, now: now)
      }
    } catch {
      throw NodeError(error, ring: prefix, node: name)
    }
    hub.rings?.set(.init(prefix: prefix) { [driver] in driver.read { $0.keysInUse } }, in: scope)
    var tasks = [Task { await watchMembers() }, Task { await driver.runTimer(on: loop) }]
    if !terms.usesEngine { tasks.append(Task { await pollStore() }) }
    joinedRings.withLock { $0.append(self) }
    defer {
      joinedRings.withLock { $0.remove(self) }
      for task in tasks { task.cancel() }
      driver.end(.closed(name))
      hub.rings?.set(nil, in: scope)
      Self.publish(runtime, peerPublisher) { engine, now in engine.leaveRing(scope, now: now) }
    }
    return try await withTaskCancellationHandler {
      let result: Swift.Result<Result, any Error>
      do { result = .success(try await body(self)) } catch { result = .failure(error) }
      await finishWork()
      return try result.get()
    } onCancel: {
      // Use a new task: this handler runs with the task's own lock held, and `beginClosing` can
      // lead to calls to the store.
      Task { driver.update { $0.beginClosing(now: $1) } }
    }
  }

  /// When a node with a `stopTimeout` must have unloaded its shards.
  var handOverDeadline: Instant { driver.read { $0.stop?.unloadsBy ?? .never } }

  func limitStop(to timeout: Duration) {
    driver.update { $0.limitStop(to: TimeAmount(timeout), now: $1) }
  }

  /// Waits until this leaving node has handed over all locks, but those that wait for an `unlock`.
  func waitForHandOver() async {
    try? await serve([]) { _ in }
    if !Task.isCancelled { await lastWork.withLock { $0 }?() }
  }

  /// Whether another member of the ring isn't about to leave.
  private var hasSuccessor: Bool {
    read { $0.view.members.contains { !$0.isSelf && !$0.isLeaving } }
  }

  /// Waits until the ring has no successor, or the node has stopped.
  func waitUntilAlone() async {
    while case let count = peerPublisher.changeCount, hasSuccessor, hub.isMember, !Task.isCancelled
    {
      await peerPublisher.waitForChange(since: count)
    }
  }

  /// Waits for the end of the locks that other tasks have got from `lock`.
  func waitForUnlocks() async {
    for lock in driver.locks where lock.isDraining {
      if driver.locker(of: lock.ticket.lock) != .current { await lock.waitForEnd() }
    }
  }

  /// Cancels the work that other tasks still run under the locks, and waits for its end.
  private func finishWork() async {
    driver.update { $0.beginClosing(now: $1) }
    for lock in driver.locks { driver.unpin(lock.ticket) }
    guard case let locks = driver.locks, !locks.isEmpty || driver.isReleasing else { return }
    await Task {
      for lock in locks { await lock.waitForEnd() }
      await driver.waitForReleases()
    }.value
  }

  private func watchMembers() async {
    while !Task.isCancelled {
      let count = peerPublisher.changeCount
      do { try hub.checkActive(name) } catch { return driver.end(error) }
      refreshMembers()
      await peerPublisher.waitForChange(since: count)
    }
  }

  private func pollStore() async {
    while !Task.isCancelled, !hub.isClosed {
      await loop.sleep(for: Self.storePollInterval)
      updateReadiness()
    }
  }

  private func updateReadiness() {
    let readyAt: Instant = driver.store.canGrant ? .zero : .never
    driver.update { $0.setReady(at: readyAt, now: $1) }
  }

  /// Changes the node's entries for the ring, and notifies the node's own observers.
  private static func publish<Failure>(
    _ runtime: NodeRuntime,
    _ peerPublisher: PeerPublisher,
    _ body: (inout Engine, Instant) throws(Failure) -> Void
  ) throws(Failure) {
    try runtime.withEngine { (engine, now) throws(Failure) in
      try body(&engine, now)
      peerPublisher.recordChange()
    }
    peerPublisher.wake()
  }
}

extension NodeError {
  /// Creates the error for a `node` that can't join `ring`.
  fileprivate init(_ error: StateError, ring: String, node: String) {
    let reason: String
    switch error {
    case .reservedKey: reason = "the node is already a member of the lock ring with this prefix"
    case .tooManyEntries(let limit):
      reason = "the node is already a member of \(limit) lock rings, the most at a time"
    default:
      self.init(error, name: node)
      return
    }
    self.init(.invalidChange, value: ring, reason: reason, cause: error)
  }
}
