package import GrapevineTransport

/// The thread that calls the watchers and log sinks of one event loop, in round-robin order.
///
/// The thread starts with the first delivery. When the event loop stops, the thread delivers all
/// pending items and exits.
package final class DeliveryThread: Sendable {
  /// Starts a thread that runs the closure.
  package typealias Starter = @Sendable (@escaping @Sendable () -> Void) throws(SystemError) -> Void

  private struct State {
    var ready: [Delivery] = []
    var isRunning = false
    var isStopped = false
  }

  private let start: Starter
  private let state = Locked(State())

  /// Creates the object without starting a thread; tests can replace `start`.
  package init(start: @escaping Starter = startNative) {
    self.start = start
  }

  /// Starts an operating system thread.
  @Sendable
  package static func startNative(
    _ body: @escaping @Sendable () -> Void
  ) throws(SystemError) {
    try NativeThread.start(name: "grapevine-watch", body)
  }
}

extension DeliveryThread {
  /// Schedules one batch of `delivery`, which must not be scheduled or running already.
  ///
  /// If the thread can't be started, all scheduled batches are cancelled. Each delivery retries on
  /// its next `wake`.
  func schedule(_ delivery: Delivery) {
    let mustStart = state.withLockNotifying { state in
      state.ready.append(delivery)
      defer { state.isRunning = true }
      return !state.isRunning
    }
    guard mustStart else { return }
    do {
      try start { self.run() }
    } catch {
      state.withLock { state in
        for delivery in state.ready { delivery.cancelBatch() }
        state.ready = []
        state.isRunning = false
      }
    }
  }

  /// Makes the thread exit once all pending items are delivered.
  package func stop() {
    state.withLockNotifying { $0.isStopped = true }
  }

  private func run() {
    while let deliveries = waitForReady() {
      let unfinished = deliveries.filter { $0.runBatch() }
      state.withLock { $0.ready += unfinished }
    }
  }

  /// Blocks until deliveries are scheduled and returns them; nil if the thread must exit.
  private func waitForReady() -> [Delivery]? {
    state.wait { (state) -> [Delivery]?? in
      if !state.ready.isEmpty {
        defer { state.ready = [] }
        return .some(state.ready)
      }
      guard state.isStopped else { return nil }
      state.isRunning = false
      return .some(nil)
    }
  }
}
