import GrapevineTransport

/// Tasks that wait until something changes.
final class Waiters: Sendable {
  /// Waits that ended by themselves stay in the list until it has doubled.
  private let state = Locked((promises: [Promise<Void>](), purgeCount: 16))

  /// Ends all waits; to be called after each change, outside every lock.
  func wake() {
    for promise in state.withLock({ exchange(&$0.promises, with: []) }) { promise.fulfil(()) }
  }

  /// Waits for a change, or until the task is cancelled; not at all if `hasChanged` returns true.
  func wait(unless hasChanged: () -> Bool) async {
    let promise = Promise<Void>()
    state.withLock { state in
      if state.promises.count >= state.purgeCount {
        state.promises.removeAll(where: \.isFulfilled)
        state.purgeCount = 2 * state.promises.count + 16
      }
      state.promises.append(promise)
    }
    // A change that is not seen here is followed by `wake`.
    if hasChanged() { promise.fulfil(()) }
    await promise.value { promise.fulfil(()) }
  }
}
