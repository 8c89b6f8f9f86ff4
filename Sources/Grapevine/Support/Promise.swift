import GrapevineTransport

/// A one-shot value that any thread can set and one task can await.
final class Promise<Value: Sendable>: Sendable {
  private enum State {
    case empty
    case awaited(CheckedContinuation<Value, Never>)
    case fulfilled(Value)
  }

  private let state = Locked(State.empty)

  var isFulfilled: Bool { state.withLock { if case .fulfilled = $0 { true } else { false } } }

  /// Sets the value and resumes the waiting task; later calls are ignored.
  func fulfill(_ value: Value) {
    let waiting: CheckedContinuation<Value, Never>? = state.withLock { state in
      switch state {
      case .fulfilled: return nil
      case .empty:
        state = .fulfilled(value)
        return nil
      case .awaited(let continuation):
        state = .fulfilled(value)
        return continuation
      }
    }
    waiting?.resume(returning: value)
  }

  /// Waits for the value; only one task may wait.
  ///
  /// If the task is cancelled, `cancel` is called and must ensure that the promise is fulfilled.
  func value(onCancel cancel: @Sendable () -> Void) async -> Value {
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let value: Value? = state.withLock { state in
          switch state {
          case .fulfilled(let value): return value
          case .awaited: preconditionFailure("two tasks wait for one promise")
          case .empty:
            state = .awaited(continuation)
            return nil
          }
        }
        if let value { continuation.resume(returning: value) }
      }
    } onCancel: {
      cancel()
    }
  }
}
