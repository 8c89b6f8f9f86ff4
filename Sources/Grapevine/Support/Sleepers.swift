import GrapevineCore
package import GrapevineTransport

/// Those who wait for a time on an event loop.
///
/// `Task.sleep` would do, but the runtime keeps its timer until that is due, though the task was
/// cancelled long before.
package final class Sleepers: EventLoopClient {
  private struct State {
    var deadlines = DeadlineHeap()
    var promises: [ClientID: Promise<Void>] = [:]
    var lastNumber: UInt64 = 0
    /// What the list itself is on the loop.
    var client: ClientID?
  }

  private let state = Locked(State())

  package var count: Int { state.withLock { $0.promises.count } }

  /// Has `promise` fulfilled at a time; says whether nobody else is to be woken before.
  func add(_ promise: Promise<Void>, until deadline: Instant) -> (id: ClientID, isFirst: Bool) {
    state.withLock { state in
      state.lastNumber += 1
      let id = ClientID(rawValue: state.lastNumber)
      let isFirst = deadline < state.deadlines.earliest
      state.deadlines.set(deadline, for: id)
      state.promises[id] = promise
      return (id, isFirst)
    }
  }

  func remove(_ id: ClientID) {
    state.withLock { state in
      state.deadlines.set(.never, for: id)
      state.promises[id] = nil
    }
  }

  private func wakeDue(in context: EventLoop.Context) {
    let now = MonotonicClock.now()
    let due = state.withLock { state in
      var due: [Promise<Void>] = []
      while let id = state.deadlines.removeDue(at: now) {
        if let promise = state.promises.removeValue(forKey: id) { due.append(promise) }
      }
      if let client = state.client {
        context.setDeadline(state.deadlines.earliest, for: client)
      }
      return due
    }
    for promise in due { promise.fulfil(()) }
  }

  // MARK: What the loop calls

  package func attach(to context: EventLoop.Context, as id: ClientID) {
    state.withLock { $0.client = id }
  }

  package func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {}

  package func deadlineReached(in context: EventLoop.Context) { wakeDue(in: context) }

  package func poked(in context: EventLoop.Context) { wakeDue(in: context) }

  package func detach(from context: EventLoop.Context) {}
}

extension Node.Loop {
  /// Waits for a time, or until the task is cancelled; afterwards nothing is left of it.
  func sleep(for duration: Duration) async {
    await wait(for: Promise(), until: MonotonicClock.now() + duration)
  }

  /// Waits for a promise, which it fulfils itself at `deadline` or when the task is cancelled.
  func wait(for promise: Promise<Void>, until deadline: Instant) async {
    let (id, isFirst) = sleepers.add(promise, until: deadline)
    if isFirst { eventLoop.poke(sleepersID) }
    await promise.value { promise.fulfil(()) }
    sleepers.remove(id)
  }

  /// Runs `body` in a task that is cancelled after `limit`, and with the caller's.
  func run<Result: Sendable>(
    atMost limit: Duration,
    _ body: @escaping @Sendable () async -> Result
  ) async -> Result {
    let task = Task { await body() }
    let timer = Task {
      await sleep(for: limit)
      task.cancel()
    }
    defer { timer.cancel() }
    return await withTaskCancellationHandler {
      await task.value
    } onCancel: {
      task.cancel()
    }
  }
}
