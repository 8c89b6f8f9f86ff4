import GrapevineCore
package import GrapevineTransport

/// Timers on an event loop that wake sleeping tasks.
///
/// This replaces `Task.sleep`, whose timer stays allocated until its deadline even if the task was
/// cancelled long before.
package final class Sleepers: EventLoopClient {
  private struct State {
    var deadlines: Deadlines = Deadlines()
    var promises: [Int: Promise<Void>] = [:]
    var lastID: Int = 0
    /// This object's own client ID on the event loop.
    var client: ClientID?
  }

  private let state = Locked(State())

  package var count: Int { state.withLock { $0.promises.count } }

  /// Schedules `promise` to be fulfilled at `deadline`.
  ///
  /// `isFirst` is true if `deadline` is earlier than all other deadlines.
  func add(_ promise: Promise<Void>, until deadline: Instant) -> (id: Int, isFirst: Bool) {
    state.withLock { state in
      state.lastID += 1
      let id = state.lastID
      let isFirst = deadline < state.deadlines.earliest()
      state.deadlines.set(deadline, for: id)
      state.promises[id] = promise
      return (id, isFirst)
    }
  }

  func remove(_ id: Int) {
    state.withLock { state in
      state.deadlines.set(.never, for: id)
      state.promises[id] = nil
    }
  }

  private func wakeDue(in context: EventLoop.Context) {
    let now = MonotonicClock.now()
    let due = state.withLock { state in
      var due: [Promise<Void>] = []
      while let id = state.deadlines.popDue(at: now) {
        if let promise = state.promises.removeValue(forKey: id) { due.append(promise) }
      }
      if let client = state.client {
        context.setDeadline(state.deadlines.earliest(), for: client)
      }
      return due
    }
    for promise in due { promise.fulfill(()) }
  }

  // MARK: EventLoopClient

  package func attach(to context: EventLoop.Context, as id: ClientID) {
    state.withLock { $0.client = id }
  }

  package func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {}

  package func deadlineReached(in context: EventLoop.Context) { wakeDue(in: context) }

  package func poked(in context: EventLoop.Context) { wakeDue(in: context) }

  package func detach(from context: EventLoop.Context) {}
}

extension Node.Loop {
  /// Sleeps for `duration` or until the task is cancelled, and then frees the timer.
  func sleep(for duration: Duration) async {
    await wait(for: Promise(), until: MonotonicClock.now() + duration)
  }

  /// Waits for `promise`; fulfills the promise if `deadline` passes or the task is cancelled.
  func wait(for promise: Promise<Void>, until deadline: Instant) async {
    let (id, isFirst) = sleepers.add(promise, until: deadline)
    if isFirst { eventLoop.poke(sleepersID) }
    await promise.value { promise.fulfill(()) }
    sleepers.remove(id)
  }

  /// Runs `body` in a task that is cancelled after `limit`, or when the calling task is cancelled.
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
