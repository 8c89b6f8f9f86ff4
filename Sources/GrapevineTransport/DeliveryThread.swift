/// Runs deliveries on the thread of an event loop, in round-robin order, without delaying the loop.
///
/// The thread lends its loop out while it delivers. If the loop has work meanwhile, the kernel
/// wakes a standby thread, which does that work. So a quick callback costs no change of thread, and
/// a slow one blocks only other callbacks. The standby thread starts with the first delivery.
package final class DeliveryThread: DeliveryScheduler {
  /// Starts a thread that runs the closure.
  package typealias Starter = @Sendable (@escaping @Sendable () -> Void) throws(SystemError) -> Void

  private struct State {
    var ready: [Delivery] = []
    /// The event loop, parked here while its thread calls watchers.
    var lent: LoopRunner?
    /// The loop's descriptors; nil once it has ended.
    var shared: EventLoop.Shared?
    /// Whether a thread will take the ready deliveries without a wake-up of the loop.
    var isDelivering: Bool = false
  }

  private let start: Starter
  private let state: Locked<State>

  init(_ shared: EventLoop.Shared, start: @escaping Starter) {
    self.start = start
    state = Locked(State(shared: shared))
  }

  /// Starts an operating system thread.
  @Sendable
  package static func startNative(_ body: @escaping @Sendable () -> Void) throws(SystemError) {
    try NativeThread.start(name: "grapevine-spare", body)
  }

  package func schedule(_ delivery: Delivery) {
    state.withLockNotifying { state in
      state.ready.append(delivery)
      guard !state.isDelivering else { return }
      if let shared = state.shared { return shared.wake() }
      // The loop has ended. If no thread starts, the next delivery tries again.
      state.isDelivering = (try? start { self.deliver() }) != nil
    }
  }
}

// MARK: The loop's thread

extension DeliveryThread {
  /// Runs the loop until it ends, and then the deliveries that are left.
  func run(_ shared: EventLoop.Shared) {
    let loop = LoopRunner(shared)
    var hasStandby = false
    shared.adoptThread()
    loop.prepare()
    while !loop.hasEnded {
      if state.withLock({ !$0.ready.isEmpty }) {
        // If no thread starts, the deliveries wait for the loop's next wake-up.
        hasStandby = hasStandby || (try? start { self.standBy(for: shared) }) != nil
        if hasStandby {
          lend(loop, shared)
          continue
        }
      }
      loop.runOnce(mayBlock: true)
    }
    shared.disownThread()
    state.withLock { ($0.shared, $0.isDelivering) = (nil, true) }
    shared.setStandby(isOn: true)
    shared.signal()
    deliver()
  }

  /// Delivers until nothing is ready, and the loop is free again.
  private func lend(_ loop: LoopRunner, _ shared: EventLoop.Shared) {
    shared.disownThread()
    state.withLock { ($0.lent, $0.isDelivering) = (loop, true) }
    shared.setStandby(isOn: true)
    deliver()
    shared.adoptThread()
  }

  private func deliver() {
    var batch: [Delivery] = []
    repeat {
      if !batch.isEmpty { batch.removeAll { !$0.runBatch() } }
      state.wait { (state) -> Void? in
        if batch.isEmpty {
          swap(&batch, &state.ready)
        } else {
          batch += exchange(&state.ready, with: [])
        }
        guard batch.isEmpty else { return () }
        guard state.shared == nil || state.lent.take() != nil else { return nil }
        // Under the lock, or the standby thread would spin on events that it may not handle.
        state.shared?.setStandby(isOn: false)
        state.isDelivering = false
        return ()
      }
    } while !batch.isEmpty
  }
}

// MARK: The standby thread

extension DeliveryThread {
  private func standBy(for shared: EventLoop.Shared) {
    var hasEnded = false
    while !hasEnded {
      shared.waitOnStandby()
      guard let loop = state.withLock({ $0.lent.take() }) else {
        hasEnded = state.withLock { $0.shared == nil }
        continue
      }
      shared.adoptThread()
      while loop.runOnce(mayBlock: false), !loop.hasEnded {}
      hasEnded = loop.hasEnded
      shared.disownThread()
      state.withLockNotifying { $0.lent = loop }
    }
  }
}
