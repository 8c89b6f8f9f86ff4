package import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineTransport

/// The lock of a key, which this node holds until the lock is released, handed over or lost.
///
/// The node hands a lock over when another member owns the key and is ready for it. It loses a lock
/// when the store can no longer guarantee it, for example after a pause or a network partition.
///
/// ```swift
/// let lock = try await ring.lock("shard-7")
/// try await lock.perform {
///   try await work(on: "shard-7", fencing: lock.epoch)
/// }
/// ```
public final class OwnershipLock: Sendable {
  /// The key.
  public let key: String
  /// The fencing epoch, which increases with each new lock of the key on any node.
  ///
  /// Pass the epoch with each write to the guarded resource, and make the resource reject epochs
  /// lower than the highest it has seen. Calling ``check()`` isn't enough, because a process can be
  /// paused between the check and the write. For the cases in which the epoch doesn't increase,
  /// see ``Node/withLocks(prefix:majorityOf:sharder:store:_:)``.
  public let epoch: UInt64

  private enum Phase {
    case held
    case draining
    case ended
  }

  private struct Work {
    let cancel: @Sendable () -> Void
    /// Called when the work has outlasted the drain period.
    let abandon: @Sendable () -> Void
    /// The question that the work answers, if any.
    let question: HandlerContext?
  }

  private struct State {
    var phase = Phase.held
    var isRenewing: Bool = false
    /// Whether ``LockRing/heldLock(of:)`` has returned the lock.
    var isShared: Bool = false
    /// The end of the last lease under which the engine has confirmed the lock.
    var confirmedUntil: Instant = .zero
    var lastWorkID = 0
    var work: [Int: Work] = [:]
  }

  let ticket: LockTicket
  private let driver: RingDriver
  private let state = Locked(State())
  /// Tasks that wait for the end of the lock.
  private let changes: Waiters = Waiters()

  init(key: String, epoch: UInt64, ticket: LockTicket, driver: RingDriver) {
    self.key = key
    self.epoch = epoch
    self.ticket = ticket
    self.driver = driver
  }

  /// Whether the node still holds the lock, including during the drain period.
  ///
  /// This property queries the store. With the default store or etcd, it is false as soon as the
  /// process resumes from a pause that was too long.
  public var isHeld: Bool {
    guard phase != .ended else { return false }
    if driver.engineStore?.holds(ticket.lock, epoch: epoch)
      ?? driver.store.guarantees(key, epoch: epoch)
    {
      return true
    }
    end(mayBlock: false)()
    // The engine reports the loss itself, with its reason.
    if driver.engineStore == nil { driver.log.recordLoss(of: key, nil) }
    release()
    return false
  }

  /// Whether the next holder is waiting for this node's work on the key to end.
  public var isDraining: Bool { phase == .draining }

  /// Whether the lock is held and not draining.
  var isInUse: Bool { phase == .held }

  private var phase: Phase { state.withLock { $0.phase } }

  /// Checks that the node still holds the lock; call it before each step of guarded work.
  ///
  /// - Throws: `CancellationError` unless ``isHeld`` is true.
  public func check() throws(CancellationError) {
    guard isHeld else { throw CancellationError() }
  }

  /// Runs `body` in a task that is cancelled when the node must hand the lock over, or loses it.
  ///
  /// During a hand-over, the node keeps the lock until `body` returns, unless the ring has a drain
  /// period. So after cancellation, `body` can finish its work while ``isHeld`` is true. The key
  /// then moves without an ``LockRing/unlock(_:)``.
  ///
  /// Inside an `answer` handler, `body` is a request and ends by itself. A hand-over then waits for
  /// it without cancelling it.
  ///
  /// - Throws: Any error from `body`, or `CancellationError` if `body` didn't run because the lock
  ///   was already draining or lost.
  public func perform<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result
  ) async throws -> Result {
    defer { if isDraining, isUsedByLocker { driver.unpin(ticket) } }
    guard let task = start(body, answering: .current) else { throw CancellationError() }
    return try await withTaskCancellationHandler {
      try await task.value
    } onCancel: {
      task.cancel()
    }
  }

  /// Waits until the node no longer holds the lock, or the task is cancelled.
  ///
  /// With this call, you agree that the key may move without an ``LockRing/unlock(_:)``.
  public func waitUntilLost() async {
    driver.unpin(ticket)
    await waitForEnd()
  }

  func waitForEnd() async { await changes.wait(for: !isHeld) }

  func markShared() { state.withLock { $0.isShared = true } }

  /// Whether the current task is the one that called `lock`, or must have got the lock from it.
  private var isUsedByLocker: Bool {
    !state.withLock { $0.isShared } || driver.locker(of: ticket.lock) == .current
  }

  /// Gives the lock up so that the key gets a higher epoch; call it when storage refuses a write.
  ///
  /// The work is cancelled as in a hand-over. `lead` and `serve` then start it again under a new
  /// lock, on this member or another. The call does nothing if the lock is draining or has ended.
  ///
  /// - Parameter epoch: The highest epoch that the storage has seen, if it reports that. The next
  ///   epoch then exceeds it, even if it came from a clock that was ahead. A ring with its own
  ///   `store` ignores this value. So does every ring from 2⁶² on, since epochs could run out.
  public func renew(above epoch: UInt64 = 0) {
    guard isInUse else { return }
    state.withLock { $0.isRenewing = true }
    if epoch < 1 << 62 {
      driver.engineStore?.raiseEpoch(of: ticket.lock, to: epoch)
    } else {
      driver.log.recordIgnoredEpoch(epoch, of: key)
    }
    driver.update { $0.drain(ticket, now: $1) }
  }

  var isRenewing: Bool { state.withLock { $0.isRenewing } }
}

// MARK: Leases

extension OwnershipLock {
  /// The end of the node's lease, if any; it covers this lock if ``check()`` passes next.
  ///
  /// Another node can take the lock one gossip interval after that time.
  package var leaseEnd: Instant? { driver.engineStore?.leaseTerm?.upperBound }

  /// Like ``isHeld``, but takes the engine's lock only once in each lease.
  ///
  /// If the engine gives the lock up before the lease ends, it reports that at once.
  var isCovered: Bool {
    let now = MonotonicClock.now()
    if state.withLock({ $0.phase != .ended && now < $0.confirmedUntil }) { return true }
    let end = leaseEnd ?? .zero
    guard isHeld else { return false }
    state.withLock { $0.confirmedUntil = end }
    return true
  }

  /// Waits until the lease is extended beyond `end`, and returns its new end.
  ///
  /// Returns nil if the task is cancelled, or at some time after the lease has expired.
  package func nextLeaseEnd(after end: Instant) async -> Instant? {
    await driver.engineStore?.nextLeaseEnd(after: end)
  }
}

// MARK: Work

extension OwnershipLock {
  /// Starts work under the lock, or returns nil if the lock is draining or has ended.
  ///
  /// - Parameters:
  ///   - body: The work.
  ///   - question: The question that the work answers, which a hand-over lets it finish.
  ///   - onOverrun: Called if the work outlasts the drain period.
  ///   - onEnd: Called when the work has ended. If the lock's release was waiting for the work, the
  ///     release happens first.
  /// - Returns: The task that runs the work.
  func start<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
    answering question: HandlerContext? = nil,
    onOverrun: @escaping @Sendable () -> Void = {},
    onEnd: @escaping @Sendable () -> Void = {}
  ) -> Task<Result, any Error>? {
    var task: Task<Result, any Error>?
    // The phase changes under the driver's mutex, so this work can't miss its cancellation.
    driver.read { handOver in
      guard handOver.beginWork(ticket) else { return }
      state.withLock { state in
        state.lastWorkID += 1
        let started = Task { [number = state.lastWorkID] in
          defer {
            self.state.withLock { $0.work[number] = nil }
            driver.endWork(ticket)
            onEnd()
          }
          try check()
          return try await body()
        }
        state.work[state.lastWorkID] = Work(
          cancel: started.cancel,
          abandon: onOverrun,
          question: question
        )
        task = started
      }
    }
    return task
  }

  func release() {
    driver.update { $0.release(ticket, now: $1) }
  }

  func reportLoaded() { driver.update { $0.handleLoaded(ticket, now: $1) } }

  func reportFailedLoad() { driver.update { $0.handleFailure(ticket, now: $1) } }

  func abandonWork() {
    for work in state.withLock({ Array($0.work.values) }) { work.abandon() }
  }

  /// Marks the lock as draining, and returns a closure that cancels its work.
  func beginDraining() -> @Sendable () -> Void { transition(to: .draining, mayBlock: false) }

  /// Marks the lock as lost or released, and returns a closure that cancels its work.
  ///
  /// A user's cancellation handler can block, so the closure cancels from another task unless
  /// `mayBlock` is true.
  func end(mayBlock: Bool) -> @Sendable () -> Void { transition(to: .ended, mayBlock: mayBlock) }

  private func transition(to phase: Phase, mayBlock: Bool) -> @Sendable () -> Void {
    let running: [Work] = state.withLock { state in
      guard state.phase != .ended else { return [] }
      defer { state.phase = phase }
      return state.work.values.filter { state.phase == .held || $0.question != nil }
    }
    return { [changes] in
      for work in running where phase == .ended || work.question?.awaitedJob == nil {
        if mayBlock { work.cancel() } else { Task.detached(priority: .high) { work.cancel() } }
      }
      if phase == .ended { changes.wake() }
    }
  }
}
