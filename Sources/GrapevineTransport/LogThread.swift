/// Runs deliveries on a thread of their own, so that no watcher can delay them.
///
/// The thread starts with the first delivery, and ends when this object is released.
package final class LogThread: DeliveryScheduler {
  private struct State {
    var ready: [Delivery] = []
    var isRunning: Bool = false
  }

  private let state: Locked<State> = Locked(State())
  /// Takes the deliveries while the system refuses another thread.
  private let fallback: DeliveryThread

  package init(fallback: DeliveryThread) { self.fallback = fallback }

  deinit { state.withLockNotifying { $0.isRunning = false } }

  package func schedule(_ delivery: Delivery) {
    let isScheduled = state.withLockNotifying { [shared = state] state in
      state.isRunning =
        state.isRunning
        || (try? NativeThread.start(name: "grapevine-log") { Self.run(shared) }) != nil
      if state.isRunning { state.ready.append(delivery) }
      return state.isRunning
    }
    if !isScheduled { fallback.schedule(delivery) }
  }

  private static func run(_ state: Locked<State>) {
    var batch: [Delivery] = []
    repeat {
      batch.removeAll { !$0.runBatch() }
      state.wait { (state) -> Void? in
        batch += exchange(&state.ready, with: [])
        return batch.isEmpty && state.isRunning ? nil : ()
      }
    } while !batch.isEmpty
  }
}
