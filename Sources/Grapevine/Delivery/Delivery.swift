import Synchronization

/// Schedules the callbacks of one watcher or log sink on the delivery thread, in order and in
/// batches.
package final class Delivery: Sendable {
  private let thread: DeliveryThread
  private let hasNews: @Sendable () -> Bool
  private let tellNext: @Sendable () -> Bool
  /// Whether a batch is scheduled or running.
  private let isScheduled = Atomic(false)

  /// The maximum number of items delivered before yielding to the thread's other deliveries.
  private static var turn: Int { 64 }

  /// Creates a delivery; `deliverNext` delivers one item, or returns false if none is pending.
  package init(
    thread: DeliveryThread,
    hasNews: @escaping @Sendable () -> Bool,
    tellNext: @escaping @Sendable () -> Bool
  ) {
    self.thread = thread
    self.hasNews = hasNews
    self.tellNext = tellNext
  }

  /// Schedules a batch if items are pending and no batch is scheduled yet.
  package func wake() {
    guard hasNews(), claimTurn() else { return }
    thread.schedule(self)
  }

  /// Delivers one batch; returns whether another batch is needed.
  func takeTurn() -> Bool {
    for _ in 0..<Self.turn {
      guard !tellNext() else { continue }
      isScheduled.store(false, ordering: .sequentiallyConsistent)
      // Check again: an item enqueued just before the flag was cleared didn't schedule a batch.
      return hasNews() && claimTurn()
    }
    return true
  }

  /// Cancels a scheduled batch that can't run, so that the next `wake` schedules another.
  func giveUpTurn() {
    isScheduled.store(false, ordering: .sequentiallyConsistent)
  }

  /// Sets `isScheduled`; returns false if it was already set.
  private func claimTurn() -> Bool {
    !isScheduled.exchange(true, ordering: .sequentiallyConsistent)
  }
}
