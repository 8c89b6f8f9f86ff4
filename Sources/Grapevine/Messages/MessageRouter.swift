import GrapevineCore
import GrapevineTransport

/// Hands the engine's events about messages to the program's receivers and callers.
///
/// `collect` runs under the engine's lock and only fills queues; `deliver` follows after unlocking.
final class MessageRouter: Sendable {
  private struct State {
    weak var runtime: NodeRuntime?
    var receivers = Receivers()
    var calls: [CallID: PendingCall] = [:]
    /// The tasks of handlers, and whether closing the node cancels each.
    var tasks: [Task<Void, Never>: Bool] = [:]
    var hasEnded = false
    /// Says that the engine may have room for waiting messages.
    var hasRoom = false
  }

  let room = RoomQueue()
  /// Woken as receivers and the engine finish their work, for a node that leaves.
  let progress = Waiters()
  /// Nil without a status page.
  let topics: TopicTable?
  private let state = Locked(State())

  init(topics: TopicTable?) {
    self.topics = topics
  }

  func start(runtime: NodeRuntime) {
    state.withLock { $0.runtime = runtime }
  }

  func count(into metrics: inout ClusterMessage.Metrics) {
    (metrics.unheard, metrics.overflows) = state.withLock {
      ($0.receivers.unheardCount, $0.receivers.overflowCount)
    }
  }

  /// Responds to a call; if even that finds no room, the caller's timeout tells it.
  func respond(_ response: CallResponse, to call: IncomingCall) {
    try? state.withLock { $0.runtime }?.withEngine { try $0.respond(response, to: call, now: $1) }
  }

  func inspectReceivers<Value: Sendable>(_ body: (Receivers) -> Value) -> Value {
    state.withLock { body($0.receivers) }
  }

  /// Changes the receivers, and does what follows from it; not for use under the engine's lock.
  func changeReceivers(_ body: (inout Receivers) -> Void) { change { body(&$0.receivers) } }

  private func change(_ body: (inout State) -> Void) {
    let hasWork = state.withLock { state in
      body(&state)
      if state.hasEnded { state.receivers.finishAll() }
      if state.receivers.refusesCalls { state.receivers.wake(progress) }
      return !state.receivers.woken.isEmpty || !state.receivers.responses.isEmpty
    }
    if hasWork { deliver() }
  }
}

// What the hub calls.
extension MessageRouter {
  func collect(_ event: MessageEvent, now: Instant) {
    state.withLock { state in
      switch event {
      case .broadcast(let message):
        count(message, &state.receivers, now) { $0.enqueue(message) }
      case .call(let call):
        let isCalling = !state.calls.isEmpty
        count(call.message, &state.receivers, now) { $0.enqueue(call, nodeIsCalling: isCalling) }
      case .missed(let count, let topic, _):
        state.receivers.miss(count, on: topic)
        topics?.record(topic, isForeign: true) { $0.missed = min($0.missed + count, 1 << 62) }
      case .outcome(let id, let outcome):
        guard let call = state.calls[id] else { return }
        if call.take(outcome) { state.calls[id] = nil }
        state.receivers.wake(call.answers.readers)
      case .progress:
        state.hasRoom = true
        state.receivers.wake(progress)
      }
    }
  }

  /// Counts a message that has arrived, and what `enqueue` does with it.
  private func count(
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
    let (woken, responses, hasRoom, runtime) = state.withLock { state in
      defer { (state.receivers.woken, state.receivers.responses) = ([], []) }
      return (state.receivers.woken, state.receivers.responses, state.hasRoom, state.runtime)
    }
    if !responses.isEmpty {
      runtime?.withEngine { engine, now in
        for (response, call) in responses { try? engine.respond(response, to: call, now: now) }
      }
    }
    for readers in woken { readers.wake() }
    if hasRoom, let runtime { serveRoom(runtime) }
  }

  /// Ends all receivers and calls, those to come included; what is queued is still read.
  func end() {
    room.end()
    change { state in
      state.hasEnded = true
      for call in state.calls.values { state.receivers.finish(call.answers) }
      state.calls = [:]
      state.receivers.wake(progress)
    }
    for case (let task, true) in state.withLock({ $0.tasks }) { task.cancel() }
  }

  /// Cancels all handlers, and waits until they have returned.
  func endHandlers() async {
    let tasks = state.withLock { $0.tasks.keys }
    for task in tasks { task.cancel() }
    for task in tasks { await task.value }
  }

  private func serveRoom(_ runtime: NodeRuntime) {
    state.withLock { $0.hasRoom = false }
    for entry in runtime.withEngine(room.serve) { entry.promise.fulfil(()) }
  }
}

// What the program's calls use.
extension MessageRouter {
  /// Waits for a listener's next message; nil at its end, or once the task is cancelled.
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

  func countSent(on topic: String) {
    topics?.record(topic) { $0.sent.add(1, now: MonotonicClock.now()) }
  }

  /// Keeps track of a handler's task.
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

  /// Has the outcomes of a call collected; to be called in one step with the call.
  func expect(_ call: PendingCall, _ engine: inout Engine, now: Instant) {
    let responses = state.withLock { state in
      if state.hasEnded || call.members.isEmpty {
        call.answers.finish()
      } else {
        state.calls[call.id] = call
        state.receivers.acceptHeldSends()
      }
      defer { state.receivers.responses = [] }
      return state.receivers.responses
    }
    for (response, call) in responses { try? engine.respond(response, to: call, now: now) }
  }

  func cancel(_ call: PendingCall) {
    let runtime = state.withLock { $0.calls.removeValue(forKey: call.id) == nil ? nil : $0.runtime }
    runtime?.withEngine { engine, _ in engine.cancelCall(call.id) }
  }
}
