/// A lock-protected value that async tasks can wait on until it changes.
package final class MemoryMonitor<Value>: Sendable {
  private let state: Locked<State>

  private struct State {
    var value: Value
    /// A counter of changes and wake-ups, which a task checks before suspending so as to miss none.
    var version: UInt64 = 0
    var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
    var lastID: UInt64 = 0

    mutating func drainWaiters() -> [CheckedContinuation<Void, Never>] {
      version += 1
      let continuations = Array(waiters.values)
      waiters = [:]
      return continuations
    }
  }

  /// The result of an attempt.
  package enum Attempt<Result> {
    case done(Result)
    /// Retry after the next change, or at the given time.
    case wait(until: ContinuousClock.Instant?)
  }

  init(_ value: sending Value) {
    state = Locked(State(value: value))
  }
}

extension MemoryMonitor {
  /// Reads the value.
  package func read<Result>(_ body: (borrowing Value) -> Result) -> Result {
    state.withLock { body($0.value) }
  }

  /// Changes the value and wakes all waiting tasks.
  package func change<Result>(_ body: (inout Value) -> Result) -> Result {
    let (result, woken) = state.withLock { state in
      (body(&state.value), state.drainWaiters())
    }
    for continuation in woken { continuation.resume() }
    return result
  }

  /// Retries `body` until it returns `done`; `body` also reports whether it changed the value.
  ///
  /// - Returns: The result, or nil if the task was cancelled and a final attempt still had to wait.
  package func attempt<Result>(
    _ body: (inout Value) -> (Attempt<Result>, hasChanged: Bool)
  ) async -> Result? {
    let id = state.withLock { state in
      state.lastID += 1
      return state.lastID
    }
    while true {
      let isCancelled = Task.isCancelled
      let (attempt, version, woken) = state.withLock { state in
        let (attempt, hasChanged) = body(&state.value)
        let woken = hasChanged ? state.drainWaiters() : []
        return (attempt, state.version, woken)
      }
      for continuation in woken { continuation.resume() }
      switch attempt {
      case .done(let result): return result
      case .wait(let deadline):
        guard !isCancelled else { return nil }
        await sleep(id, since: version, until: deadline)
      }
    }
  }

  /// Suspends until the version changes, the deadline expires or the task is cancelled.
  private func sleep(
    _ id: UInt64,
    since version: UInt64,
    until deadline: ContinuousClock.Instant?
  ) async {
    let timer = deadline.map { deadline in
      Task {
        try? await Task.sleep(until: deadline, clock: .continuous)
        self.wake(id)
      }
    }
    defer { timer?.cancel() }
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let hasChanged = state.withLock { state in
          guard state.version == version else { return true }
          state.waiters[id] = continuation
          return false
        }
        if hasChanged { continuation.resume() }
      }
    } onCancel: {
      wake(id)
    }
  }

  /// Wakes one task, even if it has not suspended yet.
  private func wake(_ id: UInt64) {
    let continuation = state.withLock { state in
      state.version += 1
      return state.waiters.removeValue(forKey: id)
    }
    continuation?.resume()
  }
}
