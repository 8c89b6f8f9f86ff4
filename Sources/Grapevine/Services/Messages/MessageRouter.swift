import GrapevineCore
import GrapevineTransport

/// Dispatches the engine's message events to the program's receivers and callers.
///
/// `collect` runs under the engine's lock and only fills queues. `deliver` runs after unlocking.
final class MessageRouter: Sendable {
  typealias Outcome = Result<ClusterMessage, ClusterMessage.Failure>

  /// The destination of an outgoing call's outcomes.
  enum Caller {
    /// Gets the only recipient's outcome, or nil if the call ends without one.
    case single(Promise<Outcome?>)
    case group(PendingCall)
  }

  struct OpenCall {
    let caller: Caller
    let lane: BackpressureQueue.Lane
    let timeout: TimeAmount
  }

  private struct State {
    weak var runtime: NodeRuntime?
    var receivers = Receivers()
    var calls: [CallID: OpenCall] = [:]
    var outcomes: [(Promise<Outcome?>, Outcome?)] = []
    /// The number of open questions about keys, including those that wait for a holder.
    var shardCallCount: Int = 0
    /// The handler tasks, and whether each is cancelled when the node closes.
    var tasks: [Task<Void, Never>: Bool] = [:]
    var hasEnded = false
    /// Whether the engine may have capacity for waiting messages.
    var hasCapacity = false

    mutating func end(_ caller: Caller) {
      switch caller {
      case .single(let promise): outcomes.append((promise, nil))
      case .group(let call): receivers.finish(call.answers)
      }
    }
  }

  let backpressure = BackpressureQueue()
  /// Wakes a leaving node whenever the receivers or the engine make progress.
  let progress = Waiters()
  /// The per-topic counters, or nil if the node has no status page.
  let topics: TopicTable?
  let tracer: (any CallTracer)?
  private let failures: FailureLog
  private let state = Locked(State())

  init(topics: TopicTable?, tracer: (any CallTracer)?, failures: FailureLog) {
    self.tracer = tracer
    self.failures = failures
    self.topics = topics
  }

  func start(runtime: NodeRuntime) {
    state.withLock { $0.runtime = runtime }
  }

  func fillCounters(in metrics: inout ClusterMessage.Metrics) {
    (metrics.unheard, metrics.overflows) = state.withLock {
      ($0.receivers.unheardCount, $0.receivers.overflowCount)
    }
  }

  /// Responds to a call; if the response can't be queued, the caller times out.
  func respond(_ response: CallResponse, to call: IncomingCall) {
    try? state.withLock { $0.runtime }?.withEngine { try $0.respond(response, to: call, now: $1) }
  }

  func inspectReceivers<Value: Sendable>(_ body: (Receivers) -> Value) -> Value {
    state.withLock { body($0.receivers) }
  }

  /// Modifies the receivers, and delivers the resulting responses and wake-ups.
  ///
  /// Must not be called under the engine's lock.
  func changeReceivers(_ body: (inout Receivers) -> Void) { change { body(&$0.receivers) } }

  private func change(_ body: (inout State) -> Void) {
    let hasWork = state.withLock { state in
      body(&state)
      if state.hasEnded { state.receivers.finishAll() }
      if state.receivers.refusesCalls { state.receivers.wake(progress) }
      return !state.receivers.toWake.isEmpty || !state.receivers.responses.isEmpty
        || !state.outcomes.isEmpty
    }
    if hasWork { deliver() }
  }
}

// MARK: Calls from the hub
extension MessageRouter {
  func collect(_ event: MessageEvent, now: Instant) {
    if case .outcome(let id, .failure(let failure)) = event, failure.reason == .timedOut,
      let call = state.withLock({ $0.calls[id] })
    {
      backpressure.recordTimeout(in: call.lane, after: call.timeout)
    }
    state.withLock { state in
      switch event {
      case .broadcast(let message):
        recordIncoming(message, &state.receivers, now) { $0.enqueue(message) }
      case .call(let call):
        let isCalling = !state.calls.isEmpty
        recordIncoming(call.message, &state.receivers, now) {
          $0.enqueue(call, nodeIsCalling: isCalling)
        }
      case .missed(let count, let topic, _):
        state.receivers.recordMissed(count, on: topic)
        topics?.record(topic, isForeign: true) { $0.missed = min($0.missed + count, 1 << 62) }
      case .outcome(let id, let outcome):
        let open = state.calls.removeValue(forKey: id)
        switch open?.caller {
        case .single(let promise): state.outcomes.append((promise, outcome))
        case .group(let call):
          if !call.record(outcome) { state.calls[id] = open }
          state.receivers.wake(call.answers.readers)
        case nil: break
        }
        if state.receivers.refusesCalls { state.receivers.wake(progress) }
      case .progress:
        state.hasCapacity = true
        state.receivers.wake(progress)
      }
    }
  }

  /// Runs `enqueue` for an incoming message, and records the result in the topic's counters.
  private func recordIncoming(
    _ message: ClusterMessage,
    _ receivers: inout Receivers,
    _ now: Instant,
    enqueue: (inout Receivers) -> Void
  ) {
    let (unheard, overflows) = (receivers.unheardCount, receivers.overflowCount)
    enqueue(&receivers)
    topics?.record(message.topic, isForeign: receivers.unheardCount > unheard) { counts in
      counts.received.add(1, now: now)
      counts.unheard += receivers.unheardCount - unheard
      counts.missed += receivers.overflowCount - overflows
    }
  }

  func deliver() {
    var outcomes: [(Promise<Outcome?>, Outcome?)] = []
    let (toWake, responses, hasCapacity, runtime) = state.withLock { state in
      swap(&outcomes, &state.outcomes)
      defer { (state.receivers.toWake, state.receivers.responses) = ([], []) }
      return (state.receivers.toWake, state.receivers.responses, state.hasCapacity, state.runtime)
    }
    if !responses.isEmpty {
      for (response, call) in responses { failures.record(response, to: call) }
      runtime?.withEngine { engine, now in
        for (response, call) in responses { try? engine.respond(response, to: call, now: now) }
      }
    }
    for (promise, outcome) in outcomes { promise.fulfill(outcome) }
    for readers in toWake { readers.wake() }
    if hasCapacity, let runtime { retryWaitingSends(runtime) }
  }

  /// Ends all current and future receivers and calls; queued messages can still be read.
  func end() {
    backpressure.end()
    change { state in
      state.hasEnded = true
      for call in state.calls.values { state.end(call.caller) }
      state.calls = [:]
      state.receivers.wake(progress)
    }
    for case (let task, true) in state.withLock({ $0.tasks }) { task.cancel() }
  }

  /// Cancels all handlers, and returns their tasks.
  @discardableResult
  func cancelHandlers() -> [Task<Void, Never>] {
    let tasks = state.withLock { Array($0.tasks.keys) }
    for task in tasks { task.cancel() }
    return tasks
  }

  private func retryWaitingSends(_ runtime: NodeRuntime) {
    state.withLock { $0.hasCapacity = false }
    for entry in runtime.withEngine(backpressure.retry) { entry.promise.fulfill(()) }
  }
}

// MARK: Calls from the public API
extension MessageRouter {
  /// Waits for a listener's next item, or returns nil if it has ended or the task is cancelled.
  func next(of listener: Listener) async -> Inbox<Listener.Element>.Item? {
    listener.beginWaiting()
    if inspectReceivers(\.refusesCalls) { progress.wake() }
    let item = await listener.inbox.next()
    change { state in
      listener.endWaiting(with: item)
      state.receivers.acceptSends(of: listener, nodeIsCalling: !state.calls.isEmpty)
    }
    return item
  }

  func recordSent(on topic: String) {
    topics?.record(topic) { $0.sent.add(1, now: MonotonicClock.now()) }
  }

  /// Tracks a handler's task until it finishes.
  func addHandler(_ task: Task<Void, Never>, cancelsAtEnd: Bool) {
    let hasEnded = state.withLock { state in
      state.tasks[task] = cancelsAtEnd
      return state.hasEnded
    }
    if hasEnded, cancelsAtEnd { task.cancel() }
    Task {
      await task.value
      state.withLock { $0.tasks[task] = nil }
    }
  }

  /// Registers a call to collect its outcomes.
  ///
  /// Start the call and register it without releasing the engine's lock in between.
  func register(_ open: OpenCall, as id: CallID, _ engine: inout Engine, now: Instant) {
    let responses = state.withLock { state in
      // Nobody waits for the caller yet, so it can end under the locks.
      switch open.caller {
      case .single(let promise) where state.hasEnded: promise.fulfill(nil)
      case .group(let call) where state.hasEnded || call.members.isEmpty: call.answers.finish()
      case .single, .group:
        state.calls[id] = open
        state.receivers.acceptQueuedSends()
      }
      return exchange(&state.receivers.responses, with: [])
    }
    for (response, call) in responses { try? engine.respond(response, to: call, now: now) }
  }

  func cancel(_ id: CallID) {
    var runtime: NodeRuntime?
    change { if $0.calls.removeValue(forKey: id) != nil { runtime = $0.runtime } }
    runtime?.withEngine { engine, _ in engine.cancelCall(id) }
  }

  func changeShardCallCount(by difference: Int) { change { $0.shardCallCount += difference } }

  var hasOpenCalls: Bool { state.withLock { !$0.calls.isEmpty || $0.shardCallCount > 0 } }
}
