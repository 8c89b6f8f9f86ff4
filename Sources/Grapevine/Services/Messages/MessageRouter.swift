import GrapevineCore
import GrapevineRequests
import GrapevineTransport
import Synchronization

/// Dispatches the engine's message events to the program's receivers and callers.
///
/// `collect` runs under the engine's lock and only fills queues. `deliver` runs after unlocking.
final class MessageRouter: Sendable {
  struct State {
    weak var runtime: NodeRuntime?
    weak var loop: Node.Loop?
    var receivers: Receivers = Receivers()
    var calls: CallDriver = CallDriver()
    /// The handler tasks, and whether each is cancelled when the node closes.
    var tasks: [Task<Void, Never>: Bool] = [:]
    var hasEnded: Bool = false

    var needsDelivery: Bool {
      !receivers.toWake.isEmpty || !receivers.responses.isEmpty || !calls.toResume.isEmpty
        || calls.caller.hasWork
    }
  }

  /// Wakes a leaving node whenever the receivers or the engine make progress.
  let progress = Waiters()
  /// The per-topic counters, or nil if the node has no status page.
  let topics: TopicTable?
  let tracer: (any CallTracer)?
  private let failures: FailureLog
  let peerPublisher: PeerPublisher
  let state: Locked<State> = Locked(State())
  let batcher: Batcher = Batcher()
  let readers: Readers = Readers()
  let lastTicket: Atomic<Int> = Atomic(0)

  init(
    topics: TopicTable?,
    tracer: (any CallTracer)?,
    failures: FailureLog,
    peerPublisher: PeerPublisher
  ) {
    self.tracer = tracer
    self.failures = failures
    self.topics = topics
    self.peerPublisher = peerPublisher
  }

  func start(runtime: NodeRuntime, loop: Node.Loop) {
    state.withLock { ($0.runtime, $0.loop) = (runtime, loop) }
    runtime.withEngine { [readers] engine, _ in engine.readUnread(with: readers.unread) }
  }

  func fillCounters(in metrics: inout ClusterMessage.Metrics) {
    (metrics.unheard, metrics.overflows) = state.withLock {
      ($0.receivers.unheardCount, $0.receivers.overflowCount)
    }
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
      return state.needsDelivery
    }
    if hasWork { deliver() }
  }
}

// MARK: Calls from the hub
extension MessageRouter {
  func collect(_ event: MessageEvent, now: Instant) {
    state.withLock { state in
      switch event {
      case .broadcast(let message):
        recordIncoming(message, &state.receivers, now) { $0.enqueue(message) }
      case .call(let call):
        let isCalling = state.calls.caller.isCalling
        recordIncoming(call.message, &state.receivers, now) {
          $0.enqueue(call, nodeIsCalling: isCalling, now: now)
        }
      case .missed(let count, let topic, _):
        state.receivers.recordMissed(count, on: topic)
        topics?.record(topic, isForeign: true) { $0.missed = min($0.missed + count, 1 << 62) }
      case .outcome(let id, let outcome):
        state.calls.caller.handle(outcome, of: id, now: now)
        state.calls.applyActions(&state.receivers, topics, now: now)
        if state.receivers.refusesCalls { state.receivers.wake(progress) }
      case .progress:
        state.calls.caller.handleProgress()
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
    var toResume: [(waiter: CallDriver.Waiter, result: CallResult)] = []
    let (toWake, responses, hasWork, runtime) = state.withLock { state in
      swap(&toResume, &state.calls.toResume)
      let toWake = exchange(&state.receivers.toWake, with: [])
      let responses = exchange(&state.receivers.responses, with: [])
      let hasWork = state.calls.caller.hasWork
      return (toWake, responses, hasWork, hasWork || !responses.isEmpty ? state.runtime : nil)
    }
    if !responses.isEmpty {
      for (response, call) in responses { failures.record(response, to: call) }
      runtime?.withEngine { engine, now in
        for (response, call) in responses { try? engine.respond(response, to: call, now: now) }
      }
    }
    batcher.changeReadyCount(by: toResume.count)
    for (waiter, result) in toResume { waiter.resume(returning: result) }
    for readers in toWake { readers.wake() }
    if hasWork, let runtime { withCaller(on: runtime) { $0.calls.caller.advance(&$1, now: $2) } }
  }

  /// Ends all current and future receivers and calls; queued messages can still be read.
  func end() {
    change { state in
      state.hasEnded = true
      state.calls.caller.end()
      state.calls.applyActions(&state.receivers, topics, now: MonotonicClock.now())
      state.receivers.wake(peerPublisher.waiters)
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
      state.receivers.acceptSends(of: listener, nodeIsCalling: state.calls.caller.isCalling)
    }
    return item
  }

  /// Records whether a receiver could decode a `send`.
  func settle(_ offer: SendOffer, refusal: CallResponse?) {
    let responses = offer.settle(refusal: refusal)
    if !responses.isEmpty { changeReceivers { $0.responses += responses } }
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

  /// Refuses the questions that no handler has started, and all unaccepted `send` calls.
  func refuseQueuedCalls() {
    changeReceivers { $0.refuseQueuedSends() }
    for responder in inspectReceivers({ Array($0.runningResponders) }) {
      responder.update { $0.refuseWaiting(now: $1) }
    }
  }
}
