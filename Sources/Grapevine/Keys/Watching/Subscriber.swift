import GrapevineCore
import GrapevineTransport
import Synchronization

/// Connects an event queue to its consumer: a watcher on the delivery thread, or an event stream's
/// readers.
final class Subscriber: Sendable {
  let queue: EventQueue
  /// Calls the watcher; nil for an event stream.
  private let delivery: Delivery?
  private let readers = Waiters()
  private let call: Call = Call()

  private final class Call: Sendable {
    /// When the watcher's running call began; zero if there is none, and `max` once reported.
    let nanoseconds: Atomic<UInt64> = Atomic(0)
  }

  /// Set to true if the watcher whose `didMiss` is running wants the missed changes as events.
  @TaskLocal static var catchesUp: Locked<Bool>?

  /// How long a call may take before the watcher counts as stuck.
  private static let stuckThreshold: TimeAmount = .seconds(1)

  /// Creates the subscriber of an event stream.
  init(queue: EventQueue) {
    self.queue = queue
    delivery = nil
  }

  /// Creates the subscriber of a watcher.
  init(queue: EventQueue, thread: DeliveryThread, handler: @escaping @Sendable (Notice) -> Void) {
    self.queue = queue
    delivery = Delivery(thread: thread, hasPending: { queue.hasPending }) { [call] in
      func run(_ notice: Notice) {
        call.nanoseconds.store(MonotonicClock.now().nanoseconds, ordering: .relaxed)
        handler(notice)
        call.nanoseconds.store(0, ordering: .relaxed)
      }
      switch queue.next() {
      case .wait, .finish: return false
      case .deliver(let event): run(.event(event))
      case .report(let gap):
        let catchesUp = Locked(false)
        Self.$catchesUp.withValue(catchesUp) {
          run(.missed(count: gap.count, members: gap.members))
        }
        queue.finishReport(of: gap, catchesUp: catchesUp.withLock { $0 })
      }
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

  /// Reports a call that blocks; the node checks this at each event, since those must wait.
  func reportIfStuck(to failures: FailureLog) {
    let start = Instant(nanoseconds: call.nanoseconds.load(ordering: .relaxed))
    guard start > .zero, MonotonicClock.now().since(start) >= Self.stuckThreshold,
      call.nanoseconds.compareExchange(
        expected: start.nanoseconds,
        desired: .max,
        ordering: .relaxed
      ).exchanged
    else { return }
    failures.record(
      \.stuckWatchers,
      as: .init(.stuck),
      .warning,
      "a watcher blocks, and delays all others",
      [
        "duration": Duration(MonotonicClock.now().since(start)).readable,
        "fix": "do slow work in a task, or read events() instead",
      ]
    ) { [call] _, _ in call.nanoseconds.load(ordering: .relaxed) == .max }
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
      case .deliver(let event): return .event(event)
      case .report(let gap):
        queue.finishReport(of: gap, catchesUp: false)
        return .missed(count: gap.count, members: gap.members)
      case .finish: return nil
      case .wait: await readers.wait { queue.isReady }
      }
    }
    return nil
  }
}
