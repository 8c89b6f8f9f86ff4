internal import Synchronization

/// A thread that runs the batches of deliveries.
package protocol DeliveryScheduler: AnyObject, Sendable {
  /// Schedules one batch of `delivery`, which must not be scheduled or running already.
  func schedule(_ delivery: Delivery)
}

/// Schedules the callbacks of one watcher or log sink on a thread, in order and in batches.
package final class Delivery: Sendable {
  private let thread: any DeliveryScheduler
  private let hasPending: @Sendable () -> Bool
  private let deliverNext: @Sendable () -> Bool
  /// Whether a batch is scheduled or running.
  private let isScheduled = Atomic(false)

  /// The maximum number of items delivered before yielding to the thread's other deliveries.
  private static var batchLimit: Int { 64 }

  /// Creates a delivery; `deliverNext` delivers one item, or returns false if none is pending.
  package init(
    thread: any DeliveryScheduler,
    hasPending: @escaping @Sendable () -> Bool,
    deliverNext: @escaping @Sendable () -> Bool
  ) {
    self.thread = thread
    self.hasPending = hasPending
    self.deliverNext = deliverNext
  }

  /// Schedules a batch if items are pending and no batch is scheduled yet.
  package func wake() {
    guard hasPending(), markScheduled() else { return }
    thread.schedule(self)
  }

  /// Delivers one batch; returns whether another batch is needed.
  func runBatch() -> Bool {
    for _ in 0..<Self.batchLimit {
      guard !deliverNext() else { continue }
      isScheduled.store(false, ordering: .sequentiallyConsistent)
      // Check again: an item enqueued just before the flag was cleared didn't schedule a batch.
      return hasPending() && markScheduled()
    }
    return true
  }

  /// Sets `isScheduled`; returns false if it was already set.
  private func markScheduled() -> Bool {
    !isScheduled.exchange(true, ordering: .sequentiallyConsistent)
  }
}
