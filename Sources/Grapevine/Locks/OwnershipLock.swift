import GrapevineHandOver
import GrapevineTransport

/// The lock of a key, which this node holds until the lock is released, handed over or lost.
///
/// The node hands a lock over when another member owns the key and is ready for it. It loses a lock
/// when the store can no longer guarantee it, for example after a pause or a network partition.
///
/// ```swift
/// let lock = try await ring.lock("shard-7")
/// try await lock.perform {
///   try await serve("shard-7", fencing: lock.epoch)
/// }
/// ```
public final class OwnershipLock: Sendable {
  /// The key.
  public let key: String
  /// The fencing epoch, which increases with each new lock of the key on any node.
  ///
  /// Pass the epoch with each write to the guarded resource, and make the resource reject epochs
  /// lower than the highest it has seen. Calling ``check()`` isn't enough, because a process can be
  /// paused between the check and the write. See ``Node/withLocks(prefix:sharder:store:_:)`` for
  /// the cases in which the epoch doesn't increase.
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
  }

  private struct State {
    var phase = Phase.held
    var lastWorkID = 0
    var work: [Int: Work] = [:]
  }

  let ticket: LockTicket
  private let driver: RingDriver
  private let state = Locked(State())
  private let waiters = Waiters()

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
    if driver.store.guarantees(key, epoch: epoch) { return true }
    end(mayBlock: false)()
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
  /// During a hand-over, the node keeps the lock until `body` returns or the ring's drain period
  /// expires. So after cancellation, `body` can finish its work while ``isHeld`` is true.
  ///
  /// - Throws: Any error from `body`, or `CancellationError` if `body` didn't run because the lock
  ///   was already draining or lost.
  public func perform<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result
  ) async throws -> Result {
    guard let task = start(body) else { throw CancellationError() }
    return try await withTaskCancellationHandler {
      try await task.value
    } onCancel: {
      task.cancel()
    }
  }

  /// Waits until the node no longer holds the lock, or the task is cancelled.
  public func waitUntilLost() async {
    await waiters.wait { !isHeld }
  }
}

// MARK: Work

extension OwnershipLock {
  /// Starts work under the lock, or returns nil if the lock is draining or has ended.
  ///
  /// - Parameters:
  ///   - body: The work.
  ///   - onOverrun: Called if the work outlasts the drain period.
  ///   - onEnd: Called when the work has ended. If the lock's release was waiting for the work, the
  ///     release happens first.
  /// - Returns: The task that runs the work.
  func start<Result: Sendable>(
    _ body: @escaping @Sendable () async throws -> Result,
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
        state.work[state.lastWorkID] = Work(cancel: started.cancel, abandon: onOverrun)
        task = started
      }
    }
    return task
  }

  func release() {
    driver.update { $0.release(ticket, now: $1) }
  }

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
    let cancellations: [@Sendable () -> Void] = state.withLock { state in
      guard state.phase != .ended else { return [] }
      defer { state.phase = phase }
      return state.phase == .held ? state.work.values.map(\.cancel) : []
    }
    return { [waiters] in
      for cancel in cancellations {
        if mayBlock { cancel() } else { Task.detached(priority: .high) { cancel() } }
      }
      if phase == .ended { waiters.wake() }
    }
  }
}
