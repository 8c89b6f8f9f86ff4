import GrapevineCore
import GrapevineTransport

/// One subscriber's queue of undelivered events, bounded in count and bytes.
///
/// Events are appended under the engine's lock, and counted as missed when the queue is full. To
/// recover, the queue takes a snapshot and resumes accepting events atomically under that lock, so
/// that no event falls between the snapshot and the next queued event.
///
/// A watcher's queue also takes a snapshot when it overflows, and can deliver the ``Difference``.
final class EventQueue: Sendable {
  /// The consumer's next action.
  enum Step {
    case deliver(Event)
    /// Report the missed events, and then call ``EventQueue/finishReport(of:catchesUp:)``.
    case report(Gap)
    case wait
    case finish
  }

  struct Gap {
    let count: Int
    let members: [Member]
    fileprivate let overflow: Overflow?
  }

  /// Where the queue's last event leaves a watcher.
  ///
  /// One input of the engine can cause many events, and a snapshot is possible only after them.
  fileprivate struct Overflow {
    var restOfInput: [Event] = []
    /// Lists the members from a copy of the engine, which is too large to be part of each step.
    var snapshot: (@Sendable () -> [Member])?
  }

  private final class CatchUp: Sendable {
    let difference: Locked<Difference>

    init(_ difference: Difference) { self.difference = Locked(difference) }
  }

  private struct State {
    var events: BoundedQueue<Event>
    /// The total size of the queued events' keys and values.
    var byteCount = 0
    var isFinished = false
    var isDiscarded: Bool = false
    var overflow: Overflow?
    /// The events to deliver before the queued ones.
    var catchUp: CatchUp?
    /// The source of the snapshot after missed events; released once nothing is left to deliver.
    var runtime: NodeRuntime?

    /// Detaches the runtime if it is no longer needed, for the caller to release outside the lock.
    mutating func detachRuntimeIfDone() -> NodeRuntime? {
      isFinished && !events.hasPending ? runtime.take() : nil
    }
  }

  /// Whether the filter can accept events about keys.
  let wantsEntries: Bool
  private let canCatchUp: Bool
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
    canCatchUp: Bool,
    accepts: @escaping @Sendable (Event) -> Bool
  ) {
    state = Locked(State(events: BoundedQueue(limit: limit), runtime: runtime))
    self.byteLimit = byteLimit
    self.wantsEntries = wantsEntries
    self.canCatchUp = canCatchUp
    self.accepts = accepts
    self.log = log
  }

  /// Enqueues an event if it passes the filter; call this under the engine's lock.
  ///
  /// - Returns: Whether ``recordSnapshot(_:now:)`` must follow the last event of this input.
  func append(_ event: Event) -> Bool {
    guard accepts(event) else { return false }
    return state.withLock { state in
      guard !state.isFinished else { return false }
      let size = event.contentSize
      if state.byteCount + size > byteLimit {
        state.events.recordMiss()
      } else if state.events.append(event) {
        state.byteCount += size
        return false
      }
      guard canCatchUp, state.overflow?.snapshot == nil else { return false }
      if state.overflow == nil { state.overflow = Overflow() }
      state.overflow?.restOfInput.append(event)
      return true
    }
  }

  func recordSnapshot(_ engine: borrowing Engine, now: Instant) {
    let snapshot: @Sendable () -> [Member] = { [engine = copy engine] in engine.members(now: now) }
    state.withLock { if $0.overflow?.snapshot == nil { $0.overflow?.snapshot = snapshot } }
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
      (state.isFinished, state.isDiscarded) = (true, true)
      state.events.removeAll()
      state.byteCount = 0
      return (state.detachRuntimeIfDone(), state.overflow.take(), state.catchUp.take())
    }
  }

  /// Whether there is something to deliver.
  var hasPending: Bool { state.withLock { $0.events.hasPending } }

  /// Whether `next` would return a notice or `.finish`, rather than `.wait`.
  var isReady: Bool { state.withLock { $0.events.hasPending || $0.isFinished } }

  /// Returns the consumer's next action, dequeuing a notice if there is one; call this outside all
  /// locks.
  func next() -> Step {
    var catchUp: CatchUp?
    let (step, runtime) = state.withLock { state -> (Step?, NodeRuntime?) in
      catchUp = state.catchUp
      guard catchUp == nil else { return (nil, nil) }
      if let event = state.events.popFirst() {
        state.byteCount -= event.contentSize
        return (.deliver(event), state.detachRuntimeIfDone())
      }
      guard state.events.missed == 0 else { return (nil, state.runtime) }
      return (state.isFinished ? .finish : .wait, nil)
    }
    if let step { return step }
    guard let catchUp else { return runtime.map(recover) ?? .wait }
    if let event = catchUp.difference.withLock({ $0.next() }) { return .deliver(event) }
    state.withLock { $0.catchUp = nil }
    return next()
  }

  /// Delivers what a gap has changed as events, or else logs the gap.
  func finishReport(of gap: Gap, catchesUp: Bool) {
    guard catchesUp, let overflow = gap.overflow, let snapshot = overflow.snapshot else {
      return log.write(.warning, "a subscriber was too slow", ["missed": "\(gap.count)"])
    }
    let known = snapshot().map(\.keepingEndedKeys)
    let catchUp = CatchUp(Difference(after: overflow.restOfInput, from: known, to: gap.members))
    state.withLock { if !$0.isDiscarded { $0.catchUp = catchUp } }
  }

  private func recover(using runtime: NodeRuntime) -> Step {
    var (count, overflow): (Int, Overflow?) = (0, nil)
    let members = runtime.members {
      (count, overflow) = state.withLock { ($0.events.resetMissed(), $0.overflow.take()) }
    }
    _ = state.withLock { $0.detachRuntimeIfDone() }
    // Another reader of the same queue may have reported the missed events already.
    return count > 0 ? .report(Gap(count: count, members: members, overflow: overflow)) : .wait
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
