import GrapevineCore
import GrapevineTransport

/// Queues the messages that the engine refused for lack of capacity, and retries them in call
/// order.
///
/// The queue is modified only under the engine's lock, so a wake-up can't be lost between a refusal
/// and the wait that follows it.
final class BackpressureQueue: Sendable {
  /// Identifies the messages that compete for the same capacity; lanes never block each other.
  struct Lane: Hashable {
    enum Kind {
      case broadcast, call, nestedCall, shardCall, response

      /// Whether the message belongs to work that a leaving node has already accepted.
      var isFollowUp: Bool { self == .shardCall || self == .response }
    }

    let kind: Kind
    let topic: NameKey
    let recipients: [NameKey]

    init(_ kind: Kind, topic: String, recipients: [String] = []) {
      self.kind = kind
      self.topic = NameKey(name: topic)
      self.recipients = recipients.map(NameKey.init(name:))
    }
  }

  final class Entry: Sendable {
    /// Submits the message to the engine, or returns false if the engine is full.
    typealias Attempt = @Sendable (inout Engine, Instant) -> Bool

    /// Fulfilled when the entry has left the queue.
    let promise = Promise<Void>()
    /// The attempt to retry, or nil once the caller has given up.
    fileprivate let attempt: Locked<Attempt?>
    fileprivate let term: Range<Instant>

    init(during term: Range<Instant>, _ attempt: @escaping Attempt) {
      self.term = term
      self.attempt = Locked(attempt)
    }

    func withdraw() { attempt.withLock { $0 = nil } }
  }

  private struct State {
    var entries: [Lane: BoundedQueue<Entry>] = [:]
    var shedders: [Lane: LoadShedder] = [:]
    /// The nonempty lanes, in round-robin order.
    var laneOrder = BoundedQueue<Lane>(limit: .max)
    var hasEnded = false
  }

  private let state = Locked(State())

  func count(in lane: Lane) -> Int { state.withLock { $0.entries[lane]?.count ?? 0 } }

  func append(_ entry: Entry, to lane: Lane) {
    state.withLock { state in
      guard !state.hasEnded else { return entry.promise.fulfill(()) }
      if state.entries[lane] == nil {
        state.laneOrder.append(lane)
        // A broadcast's timeout only limits its wait here, so it is never too late to send.
        if lane.kind != .broadcast { state.shedders[lane] = LoadShedder() }
      }
      state.entries[lane, default: BoundedQueue(limit: .max)].append(entry)
    }
  }

  /// Records that a call of the lane has timed out, so long after it began.
  func recordTimeout(in lane: Lane, after time: TimeAmount) {
    state.withLock { $0.shedders[lane]?.recordTimeout(after: time) }
  }

  /// Retries the messages in round robin over the lanes, and returns the entries that completed.
  func retry(_ engine: inout Engine, now: Instant) -> [Entry] {
    state.withLock { state in
      var (served, refused): ([Entry], [Lane]) = ([], [])
      while let lane = state.laneOrder.popFirst() {
        guard let entry = state.entries[lane]?.first else {
          (state.entries[lane], state.shedders[lane]) = (nil, nil)
          continue
        }
        let (start, end) = (entry.term.lowerBound, entry.term.upperBound)
        let isShed = state.shedders[lane]?.admits(queuedAt: start, deadline: end, now: now) == false
        guard isShed || entry.attempt.withLock({ $0 })?(&engine, now) ?? true else {
          refused.append(lane)
          continue
        }
        _ = state.entries[lane]?.popFirst()
        state.laneOrder.append(lane)
        served.append(entry)
      }
      for lane in refused { state.laneOrder.append(lane) }
      return served
    }
  }

  /// Ends all current and future waits.
  func end() {
    let lanes = state.withLock { state in
      defer { state = State(hasEnded: true) }
      return state.entries.values
    }
    for var entries in lanes {
      while let entry = entries.popFirst() { entry.promise.fulfill(()) }
    }
  }
}
