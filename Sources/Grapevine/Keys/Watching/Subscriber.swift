import GrapevineTransport

/// Connects an event queue to its consumer: a watcher on the delivery thread, or an event stream's
/// readers.
final class Subscriber: Sendable {
  let queue: EventQueue
  /// Calls the watcher; nil for an event stream.
  private let delivery: Delivery?
  private let readers = Waiters()

  /// Creates the subscriber of an event stream.
  init(queue: EventQueue) {
    self.queue = queue
    delivery = nil
  }

  /// Creates the subscriber of a watcher.
  init(queue: EventQueue, thread: DeliveryThread, handler: @escaping @Sendable (Notice) -> Void) {
    self.queue = queue
    delivery = Delivery(thread: thread, hasPending: { queue.hasPending }) {
      guard case .deliver(let notice) = queue.next() else { return false }
      handler(notice)
      return true
    }
  }

  /// Triggers delivery of the queued events; call this outside all locks.
  func wake() {
    if let delivery {
      delivery.wake()
    } else if queue.isReady {
      readers.wake()
    }
  }

  /// Stops accepting events, and triggers delivery of the queued ones.
  func finish() {
    queue.finish()
    wake()
  }

  /// Waits for the next notice; nil once the subscription has ended or the task is cancelled.
  func next() async -> Notice? {
    while !Task.isCancelled {
      switch queue.next() {
      case .deliver(let notice): return notice
      case .finish: return nil
      case .wait: await readers.wait { queue.isReady }
      }
    }
    return nil
  }
}
