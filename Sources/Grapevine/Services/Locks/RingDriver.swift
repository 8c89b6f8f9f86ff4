import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Drives a ring's ``HandOver`` state machine: feeds it inputs, and applies its actions to the
/// store and the locks.
///
/// Inputs run under the mutex, and their effects run after it is unlocked. Resume or cancel a task
/// only in an effect. Doing so under the mutex could deadlock, because the task's cancellation
/// handler may hold the task's own lock while it waits for the mutex.
final class RingDriver: Sendable {
  private typealias Effect = @Sendable () -> Void

  private struct State {
    var handOver: HandOver
    /// The peer change count that the hand-over reflects.
    var changeCount: UInt64?
    /// The latest `acquire` call to the store for each key; removed when the call returns.
    var acquisitions: [LockID: (ticket: LockTicket, task: Task<Void, Never>)] = [:]
    var locks: [LockID: OwnershipLock] = [:]
    /// The locks that have ended but whose work is still running.
    var endedLocksWithWork: [LockTicket: OwnershipLock] = [:]
    var calls: LockCalls = LockCalls()
    var servers = ObjectList<KeyServer>()
    var serversByLock: [LockID: [KeyServer]] = [:]
    /// The reason why the ring has ended, or nil while it is active.
    var endReason: NodeError?
    /// The time until which the timer sleeps.
    var wakesAt = Instant.zero
    /// The number of the store's `release` calls that are due or running.
    var releaseCount: Int = 0
    var effects: [Effect] = []
  }

  let store: any LockStore
  /// The store, if it is the default one.
  let engineStore: GossipLockStore?
  let log: RingLog
  private let announce: @Sendable (RingValue) -> Void
  private let state: Locked<State>
  private let timer = Waiters()
  private let releases: Waiters = Waiters()

  init(
    _ handOver: HandOver,
    store: any LockStore,
    log: RingLog,
    announce: @escaping @Sendable (RingValue) -> Void
  ) {
    self.store = store
    self.announce = announce
    self.log = log
    engineStore = store as? GossipLockStore
    state = Locked(State(handOver: handOver))
  }
}

// MARK: Inputs

extension RingDriver {
  /// Passes the hand-over an input that needs no other bookkeeping.
  func update(_ body: (inout HandOver, Instant) -> Void) {
    withState { state, now in body(&state.handOver, now) }
  }

  /// Reads the hand-over, or modifies it in a way that produces no actions.
  func read<Result>(_ body: (inout HandOver) -> Result) -> Result {
    state.withLock { body(&$0.handOver) }
  }

  /// Updates the hand-over from a new snapshot, unless it already reflects `changeCount`.
  func update(to changeCount: UInt64, snapshot: () -> RingSnapshot) {
    func isStale(_ state: borrowing State) -> Bool {
      state.changeCount.map { $0 < changeCount } ?? true
    }
    guard state.withLock({ isStale($0) }) else { return }
    withState { state, now in
      guard isStale(state) else { return }
      // Read under the mutex, so that an older snapshot never follows a newer one.
      let snapshot = snapshot()
      state.changeCount = changeCount
      state.handOver.update(snapshot, now: now)
      if engineStore != nil { state.handOver.setReady(at: snapshot.locksAllowedAt, now: now) }
    }
  }

  /// Advances the hand-over at its deadlines, until the task is cancelled.
  func runTimer(on loop: Node.Loop) async {
    while !Task.isCancelled {
      var deadline = Instant.never
      withState { state, now in
        state.handOver.advance(to: now)
        deadline = state.handOver.nextDeadline
        state.wakesAt = deadline
      }
      await timer.wait(until: deadline, on: loop) { state.withLock { $0.wakesAt < deadline } }
    }
  }

  func add(_ call: LockCalls.Call, for key: RingKey) {
    withState { state, now in
      if let error = Self.rejection(for: [key], state) {
        return state.effects.append { call.result.fulfill(.failure(error)) }
      }
      state.calls.append(call, for: key.lock)
      Self.passLock(of: key, &state, now)
    }
  }

  /// Fails a call with `error`, unless it has already received its lock.
  func fail(_ call: LockCalls.Call, for key: RingKey, _ error: NodeError) {
    withState { state, now in
      guard state.calls.remove(call, for: key.lock) else { return }
      state.effects.append { call.result.fulfill(.failure(error)) }
      state.handOver.setAwaited(state.calls.isAwaited(key.lock), for: key, now: now)
    }
  }

  /// Returns the task that has got a key's lock from `lock`, and hasn't unlocked it.
  func locker(of lock: LockID) -> TaskID? { state.withLock { $0.calls.locker(of: lock) } }

  /// Returns whether a `lock` or a `serve` call of this node has a key's lock.
  func isTaken(_ lock: LockID) -> Bool {
    state.withLock {
      $0.calls.locker(of: lock) != nil || $0.locks[lock] != nil && $0.serversByLock[lock] != nil
    }
  }

  /// Returns whether a task waits for a lock that it has itself, or that this node serves.
  func mayNeverPass(_ lock: LockID, to task: TaskID) -> Bool {
    isTaken(lock) && locker(of: lock) ?? task == task
  }

  /// Lets a lock's key move without an `unlock`.
  func unpin(_ ticket: LockTicket) {
    withState { state, now in
      if state.handOver.isCurrent(ticket) { state.calls.waiveUnlock(of: ticket.lock) }
      state.handOver.setPinned(false, ticket, now: now)
    }
  }

  func unlock(_ key: RingKey) {
    withState { state, now in
      guard state.handOver.collision(with: key) == nil, state.calls.unlock(key.lock, by: .current),
        let ticket = state.locks[key.lock]?.ticket
      else { return }
      state.handOver.setPinned(false, ticket, now: now)
      state.handOver.drain(ticket, now: now)
    }
  }

  func add(_ server: KeyServer) {
    withState { state, now in
      if let error = Self.rejection(for: server.keys, state) {
        return state.effects.append { server.finish(.failure(error)) }
      }
      state.servers.append(server)
      for key in server.keys {
        state.serversByLock[key.lock, default: []].append(server)
        guard let lock = state.locks[key.lock], state.calls.locker(of: key.lock) == nil else {
          continue
        }
        state.effects.append { server.handleGrant(lock) }
      }
      state.handOver.startServing(server.keys, now: now)
    }
  }

  func endWork(_ ticket: LockTicket) {
    withState { state, now in
      state.handOver.endWork(ticket, now: now)
      if !state.handOver.hasRunningWork(ticket) { state.endedLocksWithWork[ticket] = nil }
    }
  }

  func remove(_ server: KeyServer) {
    withState { state, now in Self.finish(server, .success(()), &state, now) }
  }

  /// Releases all locks, and fails all current and future waiters.
  func end(_ error: NodeError) {
    withState { state, now in
      let error = state.endReason ?? error
      state.endReason = error
      state.handOver.end(now: now)
      for lock in state.calls.awaitedLocks { Self.failCalls(for: lock, error, &state) }
      for server in state.servers { Self.finish(server, .failure(error), &state, now) }
    }
  }

  func lock(of key: RingKey) -> OwnershipLock? {
    let lock = state.withLock { $0.locks[key.lock] }
    return lock?.key.utf8.elementsEqual(key.name.utf8) == true ? lock : nil
  }

  var locks: [OwnershipLock] { state.withLock { Array($0.locks.values) } }

  /// Whether another thread has yet to release a lock that has ended.
  var isReleasing: Bool { state.withLock { $0.releaseCount > 0 } }

  func waitForReleases() async { await releases.wait(for: !isReleasing) }

  private static func rejection(for keys: [RingKey], _ state: borrowing State) -> NodeError? {
    if let error = state.endReason { return error }
    for key in keys {
      if let other = state.handOver.collision(with: key) { return .lockCollision(key.name, other) }
    }
    return nil
  }

  /// Gives a key's lock to the first call that waits, unless another call has it or serves it.
  private static func passLock(of key: RingKey, _ state: inout State, _ now: Instant) {
    if let lock = state.locks[key.lock], lock.isInUse, state.calls.locker(of: key.lock) == nil {
      let call = state.serversByLock[key.lock] == nil ? state.calls.takeNext(for: key.lock) : nil
      state.handOver.setPinned(call != nil, lock.ticket, now: now)
      if let call { state.effects.append { call.result.fulfill(.success(lock)) } }
    }
    state.handOver.setAwaited(state.calls.isAwaited(key.lock), for: key, now: now)
  }

  private static func failCalls(for lock: LockID, _ error: any Error, _ state: inout State) {
    for call in state.calls.removeAll(for: lock) {
      state.effects.append { call.result.fulfill(.failure(error)) }
    }
  }

  private static func finish(
    _ server: KeyServer,
    _ result: Result<Void, any Error>,
    _ state: inout State,
    _ now: Instant
  ) {
    guard state.servers.contains(server) else { return }
    state.servers.remove(server)
    for key in server.keys {
      state.serversByLock[key.lock]?.removeAll { $0 === server }
      if state.serversByLock[key.lock]?.isEmpty == true { state.serversByLock[key.lock] = nil }
    }
    state.handOver.stopServing(server.keys, now: now)
    state.effects.append { server.finish(result) }
  }
}

// MARK: Actions

extension RingDriver {
  private func withState(_ body: (inout State, Instant) -> Void) {
    let effects = state.withLock { state in
      let now = MonotonicClock.now()
      body(&state, now)
      if state.handOver.hasHandedOver {
        for server in state.servers { Self.finish(server, .success(()), &state, now) }
      }
      // Run the actions first, so that locks are released before callers are resumed.
      let resumptions = state.effects
      state.effects = []
      while let action = state.handOver.nextAction() { prepare(action, &state, now) }
      if state.handOver.nextDeadline < state.wakesAt {
        state.wakesAt = .zero
        state.effects.append(timer.wake)
      }
      defer { state.effects = [] }
      return state.effects + resumptions
    }
    for effect in effects { effect() }
  }

  private func prepare(_ action: HandOverAction, _ state: inout State, _ now: Instant) {
    switch action {
    case .acquire(let ticket, let key):
      let previous = state.acquisitions[ticket.lock]?.task
      let task = Task {
        // Cancel the previous acquisition first, so that it can't reach the store after this one.
        previous?.cancel()
        await acquire(key, ticket)
      }
      state.acquisitions[ticket.lock] = (ticket, task)
    case .cancelAcquisition(let ticket):
      if let task = state.acquisitions[ticket.lock]?.task { state.effects.append(task.cancel) }
    case .grant(let ticket, let key, let epoch):
      let lock = OwnershipLock(key: key, epoch: epoch, ticket: ticket, driver: self)
      state.locks[ticket.lock] = lock
      if state.calls.isAwaited(ticket.lock) {
        Self.passLock(of: state.handOver.view.rules.key(key), &state, now)
      }
      for server in state.serversByLock[ticket.lock] ?? [] {
        state.effects.append { server.handleGrant(lock) }
      }
    case .drain(let ticket):
      if let lock = state.locks[ticket.lock] { state.effects.append(lock.beginDraining()) }
    case .release(let ticket, let key, let epoch):
      if let lock = Self.removeLock(ticket, &state) {
        state.effects.append(lock.end(mayBlock: true))
      }
      state.releaseCount += 1
      state.effects.append { self.release(key, epoch: epoch) }
    case .revoke(let ticket):
      // This can run on the event loop's thread, so cancellation must not block.
      guard let lock = Self.removeLock(ticket, &state) else { break }
      state.effects.append(lock.end(mayBlock: false))
    case .reportStop(let lock):
      state.effects.append { [engineStore] in engineStore?.endWork(under: lock) }
    case .reportOverrun(let ticket, let key):
      state.effects.append { [log] in log.recordOverrun(of: key) }
      if let lock = state.endedLocksWithWork[ticket] { state.effects.append(lock.abandonWork) }
    case .reportDelay(let ticket, _):
      if let lock = state.locks[ticket.lock] {
        state.effects.append { [log] in log.recordDelay(of: lock) }
      }
    case .reportStuckLoad(let key): state.effects.append { [log] in log.recordStuckLoad(of: key) }
    case .announce(let value): state.effects.append { [announce] in announce(value) }
    }
  }

  private func release(_ key: String, epoch: UInt64) {
    store.release(key, epoch: epoch)
    state.withLock { $0.releaseCount -= 1 }
    releases.wake()
  }

  private static func removeLock(_ ticket: LockTicket, _ state: inout State) -> OwnershipLock? {
    guard let lock = state.locks[ticket.lock], lock.ticket == ticket else { return nil }
    state.locks[ticket.lock] = nil
    state.calls.handleEnd(of: ticket.lock)
    if state.handOver.hasRunningWork(ticket) { state.endedLocksWithWork[ticket] = lock }
    return lock
  }

  private func acquire(_ key: String, _ ticket: LockTicket) async {
    let onQueued: @Sendable () -> Void = {
      // Use a new task: this callback can run on the event loop's thread, and evaluating all keys
      // would block that thread.
      Task { self.update { $0.handleQueued(ticket, now: $1) } }
    }
    let onLoss: @Sendable (LockLoss?) -> Void = { [self] loss in
      if loss != nil || state.withLock({ $0.locks[ticket.lock]?.ticket == ticket }) {
        log.recordLoss(of: key, loss)
      }
      update { $0.handleLost(ticket, now: $1) }
    }
    let result: Result<UInt64, any Error>
    do {
      let epoch =
        if let engineStore {
          try await engineStore.acquire(key, onQueued: onQueued, onLossWithReason: onLoss)
        } else {
          try await store.acquire(key, onQueued: onQueued) { onLoss(nil) }
        }
      result = .success(epoch)
    } catch {
      result = .failure(error)
    }
    withState { state, now in
      if state.acquisitions[ticket.lock]?.ticket == ticket { state.acquisitions[ticket.lock] = nil }
      switch result {
      case .success(let epoch):
        state.handOver.handleAcquired(ticket, key: key, epoch: epoch, now: now)
      case .failure(let error) where state.handOver.isCurrent(ticket):
        Self.failCalls(for: ticket.lock, error, &state)
        state.handOver.setAwaited(false, for: state.handOver.view.rules.key(key), now: now)
        guard store is any RetryingLockStore else {
          state.effects.append { [log] in log.recordStoreError(error, of: key) }
          return state.handOver.handleFailure(ticket, now: now)
        }
        for server in state.serversByLock[ticket.lock] ?? [] {
          Self.finish(server, .failure(error), &state, now)
        }
      case .failure: break
      }
    }
  }
}

extension NodeError {
  static func lockCollision(_ key: String, _ other: String) -> NodeError {
    NodeError(
      .invalidChange,
      value: key,
      reason: "its lock has the same 64-bit hash as that of “\(other)”: rename one of the keys"
    )
  }
}
