import GrapevineTransport

/// An async condition variable: tasks wait on it until a change wakes them all.
final class Waiters: Sendable {
  /// The waiters' promises; fulfilled promises are purged whenever the list has doubled in size.
  private let state = Locked((promises: [Promise<Void>](), purgeCount: 16))

  /// Wakes all waiters; call this after each change, outside all locks.
  func wake() {
    for promise in state.withLock({ exchange(&$0.promises, with: []) }) { promise.fulfill(()) }
  }

  /// Waits for a change or for cancellation; returns immediately if `hasChanged` returns true.
  func wait(unless hasChanged: () -> Bool) async {
    let promise = Promise<Void>()
    state.withLock { state in
      if state.promises.count >= state.purgeCount {
        state.promises.removeAll(where: \.isFulfilled)
        state.purgeCount = 2 * state.promises.count + 16
      }
      state.promises.append(promise)
    }
    // The promise is registered first, so any change after this check wakes it.
    if hasChanged() { promise.fulfill(()) }
    await promise.value { promise.fulfill(()) }
  }
}
