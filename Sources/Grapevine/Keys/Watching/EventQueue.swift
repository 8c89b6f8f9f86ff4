import GrapevineCore
import GrapevineTransport

/// One subscriber's queue of undelivered events, bounded in count and bytes.
///
/// Events are appended under the engine's lock, and counted as missed when the queue is full. To
/// recover, the queue takes a snapshot and resumes accepting events atomically under that lock, so
/// that no event falls between the snapshot and the next queued event.
final class EventQueue: Sendable {
  /// The consumer's next action.
  enum Step {
    case deliver(Notice)
    case wait
    case finish
  }

  private struct State {
    var events: BoundedQueue<Event>
    /// The total size of the queued events' keys and values.
    var byteCount = 0
    var isFinished = false
    /// The source of the snapshot after missed events; released once nothing is left to deliver.
    var runtime: NodeRuntime?

    /// Detaches the runtime if it is no longer needed, for the caller to release outside the lock.
    mutating func detachRuntimeIfDone() -> NodeRuntime? {
      isFinished && !events.hasPending ? runtime.take() : nil
    }
  }

  /// Whether the filter can accept events about keys.
  let wantsEntries: Bool
  private let state: Locked<State>
  private let byteLimit: Int
  private let accepts: @Sendable (Event) -> Bool
  private let log: NodeLog

  init(
    limit: Int,
    byteLimit: Int,
    runtime: NodeRuntime,
    log: NodeLog,
    wantsEntries: Bool,
    accepts: @escaping @Sendable (Event) -> Bool
  ) {
    state = Locked(State(events: BoundedQueue(limit: limit), runtime: runtime))
    self.byteLimit = byteLimit
    self.wantsEntries = wantsEntries
    self.accepts = accepts
    self.log = log
  }

  /// Enqueues an event if it passes the filter; call this under the engine's lock.
  func append(_ event: Event) {
    guard accepts(event) else { return }
    state.withLock { state in
      guard !state.isFinished else { return }
      let size = event.contentSize
      guard state.byteCount + size <= byteLimit else { return state.events.recordMiss() }
      if state.events.append(event) { state.byteCount += size }
    }
  }

  /// Accepts no more events; queued events are still delivered.
  func finish() {
    _ = state.withLock { state in
      state.isFinished = true
      return state.detachRuntimeIfDone()
    }
  }

  /// Accepts no more events and drops queued ones.
  func discard() {
    _ = state.withLock { state in
      state.isFinished = true
      state.events.removeAll()
      state.byteCount = 0
      return state.detachRuntimeIfDone()
    }
  }

  /// Whether there is something to deliver.
  var hasPending: Bool { state.withLock { $0.events.hasPending } }

  /// Whether `next` would return a notice or `.finish`, rather than `.wait`.
  var isReady: Bool { state.withLock { $0.events.hasPending || $0.isFinished } }

  /// Returns the consumer's next action, dequeuing a notice if there is one; call this outside all
  /// locks.
  func next() -> Step {
    let (step, runtime) = state.withLock { state -> (Step?, NodeRuntime?) in
      if let event = state.events.popFirst() {
        state.byteCount -= event.contentSize
        return (.deliver(.event(event)), state.detachRuntimeIfDone())
      }
      guard state.events.missed == 0 else { return (nil, state.runtime) }
      return (state.isFinished ? .finish : .wait, nil)
    }
    if let step { return step }
    return runtime.map(recover) ?? .wait
  }

  private func recover(using runtime: NodeRuntime) -> Step {
    var count = 0
    let members = runtime.members { count = state.withLock { $0.events.resetMissed() } }
    _ = state.withLock { $0.detachRuntimeIfDone() }
    // Another reader of the same queue may have reported the missed events already.
    guard count > 0 else { return .wait }
    log.write(.warning, "a subscriber was too slow", ["missed": "\(count)"])
    return .deliver(.missed(count: count, members: members))
  }
}

extension Event {
  /// The size of the event's key and value in bytes.
  fileprivate var contentSize: Int {
    switch self {
    case .keySet(_, let entry): entry.key.utf8.count + entry.value.count
    case .keyDeleted(_, let key, _): key.utf8.count
    case .joined, .leaving, .left, .down, .up, .expired, .replaced, .nameConflict: 0
    }
  }
}
