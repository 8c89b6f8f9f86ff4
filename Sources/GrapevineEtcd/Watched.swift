#if Etcd
  import GrapevineTransport

  /// A lock-protected value that lets tasks wait until it meets a condition.
  final class Watched<Value: Sendable>: Sendable {
    private struct Waiter {
      let number: Int
      let isReady: @Sendable (inout Value) -> Bool
      let signal: AsyncStream<Never>.Continuation
    }

    private let state: Locked<(value: Value, waiters: [Waiter], waiterCount: Int)>

    init(_ value: Value) {
      state = Locked((value, [], 0))
    }

    func read<Result>(_ body: (Value) -> Result) -> Result {
      state.withLock { body($0.value) }
    }

    /// Changes the value, and resumes the tasks whose condition now holds.
    func update<Result>(_ body: (inout Value) -> Result) -> Result {
      var ready: [Waiter] = []
      defer { for waiter in ready { waiter.signal.finish() } }
      return state.withLock { state in
        let result = body(&state.value)
        state.waiters = state.waiters.filter { waiter in
          guard waiter.isReady(&state.value) else { return true }
          ready.append(waiter)
          return false
        }
        return result
      }
    }

    /// Waits until `isReady` returns true; returns false if the task is cancelled first.
    ///
    /// The predicates run under the lock, in arrival order, so `isReady` can atomically claim the
    /// resource that it waits for.
    @discardableResult
    func wait(until isReady: @escaping @Sendable (inout Value) -> Bool) async -> Bool {
      let (stream, signal) = AsyncStream.makeStream(of: Never.self)
      let number: Int? = state.withLock { state in
        guard !isReady(&state.value) else { return nil }
        state.waiterCount += 1
        state.waiters.append(Waiter(number: state.waiterCount, isReady: isReady, signal: signal))
        return state.waiterCount
      }
      guard let number else { return true }
      for await _ in stream {}
      guard Task.isCancelled else { return true }
      return state.withLock { state in
        guard let index = state.waiters.firstIndex(where: { $0.number == number }) else {
          return true
        }
        state.waiters.remove(at: index)
        return false
      }
    }
  }

  /// Runs both closures until one returns, then cancels the other and waits for it.
  func race(
    _ first: @escaping @Sendable () async -> Void,
    against second: @escaping @Sendable () async -> Void
  ) async {
    await withTaskGroup { group in
      group.addTask { await first() }
      group.addTask { await second() }
      await group.next()
      group.cancelAll()
    }
  }
#endif
