import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Runs one ``LockRing/serve(_:_:)`` call, and starts the user's work for each lock that is
/// granted.
///
/// Only held keys have a task. The tasks are started from the caller's task, so they inherit its
/// priority and task-local values.
final class KeyServer: Sendable {
  private struct State {
    var grantedLocks: [OwnershipLock] = []
    /// The running tasks that the call waits for before it returns.
    var work: [LockTicket: Task<Void, any Error>] = [:]
    var outcome: Result<Void, any Error>?
  }

  /// The served keys, without duplicates.
  let keys: [RingKey]
  /// Called at once for each lock, while its work may still wait for a thread.
  private let onGrant: @Sendable (OwnershipLock) -> Void
  private let state = Locked(State())
  private let changes = Waiters()

  init(
    _ names: [String],
    prefix: String,
    onGrant: @escaping @Sendable (OwnershipLock) -> Void
  ) throws(NodeError) {
    var seen: [LockID: String] = [:]
    var keys: [RingKey] = []
    for key in names.lazy.map({ RingKey($0, prefix: prefix) }) {
      guard let other = seen.updateValue(key.name, forKey: key.lock) else {
        keys.append(key)
        continue
      }
      guard other.utf8.elementsEqual(key.name.utf8) else { throw .lockCollision(key.name, other) }
    }
    self.keys = keys
    self.onGrant = onGrant
  }

  func handleGrant(_ lock: OwnershipLock) {
    onGrant(lock)
    state.withLock { if $0.outcome == nil { $0.grantedLocks.append(lock) } }
    changes.wake()
  }

  /// Ends the call; only the first outcome is kept.
  func finish(_ outcome: Result<Void, any Error>) {
    state.withLock { $0.outcome = $0.outcome ?? outcome }
    changes.wake()
  }

  func run(
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void,
    with driver: RingDriver
  ) async throws {
    driver.add(self)
    while !Task.isCancelled, state.withLock({ $0.outcome == nil }) {
      let granted = state.withLock { state in
        defer { state.grantedLocks = [] }
        return state.grantedLocks
      }
      for lock in granted { start(body, under: lock) }
      await changes.wait { state.withLock { !$0.grantedLocks.isEmpty || $0.outcome != nil } }
    }
    driver.remove(self)
    // Releasing a lock cancels its work, but a lock stays held while another `serve` call uses it.
    // So cancel the tasks explicitly.
    for task in state.withLock({ Array($0.work.values) }) { task.cancel() }
    await Task { await changes.wait(for: isIdle) }.value
    try Task.checkCancellation()
    try state.withLock { $0.outcome }?.get()
  }

  private var isIdle: Bool { state.withLock { $0.work.isEmpty } }

  private func start(
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void,
    under lock: OwnershipLock
  ) {
    let untrack: @Sendable () -> Void = { [self, ticket = lock.ticket] in
      let isLast = state.withLock { state in
        state.work[ticket] = nil
        return state.work.isEmpty
      }
      if isLast { changes.wake() }
    }
    let work: @Sendable () async throws -> Void = { [self] in
      do {
        try await body(lock)
      } catch {
        if !lock.isDraining, lock.isHeld { finish(.failure(error)) }
      }
    }
    state.withLock { state in
      state.work[lock.ticket] = lock.start(
        work,
        onOverrun: untrack,
        onEnd: untrack
      )
    }
  }
}
