import GrapevineCore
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
    let promise = register(unless: hasChanged)
    await promise.value { promise.fulfill(()) }
  }

  /// Waits like ``wait(unless:)``, but not beyond `deadline`.
  func wait(until deadline: Instant, on loop: Node.Loop, unless hasChanged: () -> Bool) async {
    await loop.wait(for: register(unless: hasChanged), until: deadline)
  }

  /// Waits until `condition` holds, or the task is cancelled.
  func wait(for condition: @autoclosure () -> Bool) async {
    while !condition(), !Task.isCancelled { await wait(unless: condition) }
  }

  /// Waits until `condition` holds, `deadline` passes, or the task is cancelled.
  func wait(for condition: @autoclosure () -> Bool, until deadline: Instant, on loop: Node.Loop)
    async
  {
    while !condition(), !Task.isCancelled, MonotonicClock.now() < deadline {
      await wait(until: deadline, on: loop, unless: condition)
    }
  }

  private func register(unless hasChanged: () -> Bool) -> Promise<Void> {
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
    return promise
  }
}
