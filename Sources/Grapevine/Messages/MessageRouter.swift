import GrapevineCore
import GrapevineTransport

/// Hands the messages that arrive to the program's receivers, and refuses calls that find none.
///
/// `collect` runs under the engine's lock and only fills queues; `deliver` follows after unlocking.
final class MessageRouter: Sendable {
  typealias Listener = Inbox<(message: ClusterMessage, send: PendingSend?)>
  typealias Responder = Inbox<IncomingCall>

  private struct State {
    weak var runtime: NodeRuntime?
    var listeners: [NameKey: [Listener]] = [:]
    var responders: [NameKey: Responder] = [:]
    var calls: [CallID: PendingCall] = [:]
    /// Those that answer questions.
    var tasks: Set<Task<Void, Never>> = []
    var hasEnded = false
    var unheardCount = 0
    var overflowCount = 0
    // What `deliver` has to do.
    var woken: [Waiters] = []
    var refusals: [(response: CallResponse, call: IncomingCall)] = []

    mutating func wake(_ readers: Waiters) {
      if woken.last !== readers { woken.append(readers) }
    }

    mutating func finish(_ inbox: Inbox<some Sendable>) {
      inbox.finish()
      wake(inbox.readers)
    }
  }

  private let state = Locked(State())

  func start(runtime: NodeRuntime) {
    state.withLock { $0.runtime = runtime }
  }

  func count(into metrics: inout ClusterMessage.Metrics) {
    (metrics.unheard, metrics.overflows) = state.withLock { ($0.unheardCount, $0.overflowCount) }
  }

  /// Responds to a call; if even that finds no room, the caller's timeout tells it.
  func respond(_ response: CallResponse, to call: IncomingCall) {
    try? state.withLock { $0.runtime }?.withEngine { try $0.respond(response, to: call, now: $1) }
  }
}

// What the hub calls.
extension MessageRouter {
  func collect(_ event: MessageEvent) {
    state.withLock { state in
      switch event {
      case .broadcast(let message): Self.offer(message, as: nil, &state)
      case .call(let call) where call.isQuestion: Self.ask(call, &state)
      case .call(let call): Self.offer(call.message, as: PendingSend(call), &state)
      case .missed(let count, let topic, _):
        for listener in state.listeners[NameKey(name: topic)] ?? [] {
          listener.miss(count)
          state.wake(listener.readers)
        }
      case .outcome(let id, let outcome):
        guard let call = state.calls[id] else { return }
        if call.take(outcome) { state.calls[id] = nil }
        state.wake(call.answers.readers)
      }
    }
  }

  func deliver() {
    let (woken, refusals) = state.withLock { state in
      defer { (state.woken, state.refusals) = ([], []) }
      return (state.woken, state.refusals)
    }
    for readers in woken { readers.wake() }
    for (response, call) in refusals { respond(response, to: call) }
  }

  /// Ends all receivers and calls, those to come included; what is queued is still read.
  func end() {
    let tasks = state.withLock { state in
      state.hasEnded = true
      for listener in state.listeners.values.joined() { state.finish(listener) }
      for responder in state.responders.values { state.finish(responder) }
      for call in state.calls.values { state.finish(call.answers) }
      (state.listeners, state.responders, state.calls) = ([:], [:], [:])
      return state.tasks
    }
    for task in tasks { task.cancel() }
    deliver()
  }

  private static func offer(_ message: ClusterMessage, as send: PendingSend?, _ state: inout State)
  {
    let listeners = state.listeners[NameKey(name: message.topic)] ?? []
    let full = listeners.filter { !$0.append((message, send), size: message.payload.count) }
    state.unheardCount += listeners.isEmpty ? 1 : 0
    state.overflowCount += full.count
    send?.hold(listeners.count - full.count)
    if let send, full.count == listeners.count {
      // Its sender hears of it, so nobody here has missed it.
      return state.refusals.append((listeners.isEmpty ? .noListener : .busy, send.call))
    }
    for listener in full { listener.miss(1) }
    for listener in listeners { state.wake(listener.readers) }
  }

  private static func ask(_ call: IncomingCall, _ state: inout State) {
    guard let responder = state.responders[NameKey(name: call.message.topic)] else {
      state.unheardCount += 1
      return state.refusals.append((.noListener, call))
    }
    guard responder.append(call, size: call.message.payload.count) else {
      state.overflowCount += 1
      return state.refusals.append((.busy, call))
    }
    state.wake(responder.readers)
  }
}

// What the program's calls use.
extension MessageRouter {
  func add(_ listener: Listener, on topic: String) {
    state.withLock { state in
      guard !state.hasEnded else { return listener.finish() }
      state.listeners[NameKey(name: topic), default: []].append(listener)
    }
  }

  func remove(_ listener: Listener, on topic: String) {
    state.withLock { state in
      let rest = state.listeners[NameKey(name: topic)]?.filter { $0 !== listener } ?? []
      state.listeners[NameKey(name: topic)] = rest.isEmpty ? nil : rest
    }
    for case (_, let send?) in listener.discard() where send.release() {
      respond(.noListener, to: send.call)
    }
  }

  /// Has questions go to `responder`; the one before it still answers those that it has.
  func add(_ responder: Responder, on topic: String) {
    state.withLock { state in
      guard !state.hasEnded else { return responder.finish() }
      let former = state.responders.updateValue(responder, forKey: NameKey(name: topic))
      if let former { state.finish(former) }
    }
    deliver()
  }

  func remove(_ responder: Responder, on topic: String) {
    state.withLock { state in
      let key = NameKey(name: topic)
      if state.responders[key] === responder { state.responders[key] = nil }
    }
    for call in responder.discard() { respond(.noListener, to: call) }
  }

  func cancelAtEnd(_ task: Task<Void, Never>) {
    let hasEnded = state.withLock { state in
      state.tasks.insert(task)
      return state.hasEnded
    }
    if hasEnded { task.cancel() }
    Task {
      await task.value
      _ = state.withLock { $0.tasks.remove(task) }
    }
  }

  /// Has the outcomes of a call collected; to be called in one step with the call.
  func expect(_ call: PendingCall) {
    state.withLock { state in
      guard !state.hasEnded, !call.members.isEmpty else { return call.answers.finish() }
      state.calls[call.id] = call
    }
  }

  func cancel(_ call: PendingCall) {
    let runtime = state.withLock { $0.calls.removeValue(forKey: call.id) == nil ? nil : $0.runtime }
    runtime?.withEngine { engine, _ in engine.cancelCall(call.id) }
  }
}
