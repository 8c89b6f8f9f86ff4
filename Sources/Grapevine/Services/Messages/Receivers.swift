import GrapevineCore
import GrapevineRequests

/// Routes incoming messages to a node's listeners and responders by topic, and queues the
/// responses.
struct Receivers {
  private var listeners: [NameKey: ObjectList<Listener>] = [:]
  private var responders: [NameKey: Responder] = [:]
  /// The listeners with incoming `send` calls that are waiting to be accepted.
  private var backloggedListeners = ObjectList<Listener>()
  /// Includes the responders that were replaced or removed, until their requests have ended.
  var runningResponders: ObjectList<Responder> = ObjectList()
  /// Whether the node is leaving, and accepts no more calls.
  var refusesCalls = false
  private(set) var unheardCount = 0
  private(set) var overflowCount = 0
  // Work to perform after unlocking.
  var toWake: [Waiters] = []
  var responses: [(response: CallResponse, call: IncomingCall)] = []

  /// Whether every call that the node has accepted is finished.
  var isIdle: Bool { !hasOpenQuestions && listeners.values.joined().allSatisfy(\.isIdle) }

  var hasOpenQuestions: Bool { runningResponders.contains { !$0.read { $0.isIdle } } }

  var allListeners: [Listener] { Array(listeners.values.joined()) }

  /// The number of receivers and queued messages of a topic.
  struct Queues {
    var listenerCount = 0
    var hasResponder = false
    var messageCount = 0
  }

  var queues: [NameKey: Queues] {
    var queues = listeners.mapValues {
      Queues(listenerCount: $0.count, messageCount: $0.reduce(0) { $0 + $1.inbox.count })
    }
    for (topic, responder) in responders {
      queues[topic, default: Queues()].hasResponder = true
      queues[topic]?.messageCount += responder.read { $0.waitingCount }
    }
    return queues
  }

  mutating func wake(_ readers: Waiters) {
    if toWake.last !== readers { toWake.append(readers) }
  }

  mutating func finish(_ inbox: Inbox<some Sendable>) {
    inbox.finish()
    wake(inbox.readers)
  }
}

// MARK: Incoming messages

extension Receivers {
  mutating func enqueue(_ call: IncomingCall, nodeIsCalling: Bool, now: Instant) {
    guard !refusesCalls else { return responses.append((.noListener, call)) }
    guard call.isQuestion else {
      return enqueue(call.message, as: PendingSend(call), nodeIsCalling: nodeIsCalling)
    }
    guard let responder = responders[NameKey(name: call.message.topic)] else {
      unheardCount += 1
      return responses.append((.noListener, call))
    }
    if !responder.receive(call, now: now, &self) { overflowCount += 1 }
  }

  mutating func enqueue(
    _ message: ClusterMessage,
    as send: PendingSend? = nil,
    nodeIsCalling: Bool = false
  ) {
    let listeners = listeners[NameKey(name: message.topic)] ?? ObjectList()
    let full = listeners.filter { !$0.append(message, as: send) }
    unheardCount += listeners.isEmpty ? 1 : 0
    overflowCount += full.count
    if let send, full.count == listeners.count {
      // The sender gets a refusal, so this doesn't count as a missed message.
      return responses.append((listeners.isEmpty ? .noListener : .busy, send.call))
    }
    for listener in full { listener.inbox.recordMissed(1) }
    for listener in listeners {
      if send != nil { acceptSends(of: listener, nodeIsCalling: nodeIsCalling) }
      wake(listener.inbox.readers)
    }
  }

  mutating func recordMissed(_ count: Int, on topic: String) {
    for listener in listeners[NameKey(name: topic)] ?? ObjectList() {
      listener.inbox.recordMissed(count)
      wake(listener.inbox.readers)
    }
  }

  mutating func acceptSends(of listener: Listener, nodeIsCalling: Bool) {
    responses += listener.drainResponses(nodeIsCalling: nodeIsCalling)
    if !listener.hasUnacceptedSends {
      backloggedListeners.remove(listener)
    } else {
      backloggedListeners.insert(listener)
    }
  }

  /// Accepts queued `send` calls early when the node starts an outgoing call.
  ///
  /// This avoids a deadlock, since any busy receiver may be the caller.
  mutating func acceptQueuedSends() {
    for listener in backloggedListeners { acceptSends(of: listener, nodeIsCalling: true) }
  }

  mutating func refuseQueuedSends() {
    for listener in backloggedListeners { responses += listener.dropUnacceptedSends() }
  }
}

// MARK: Adding and removing receivers

extension Receivers {
  mutating func add(_ listener: Listener, on topic: String) {
    listeners[NameKey(name: topic), default: ObjectList()].append(listener)
  }

  mutating func remove(_ listener: Listener, on topic: String) {
    let topic = NameKey(name: topic)
    listeners[topic]?.remove(listener)
    if listeners[topic]?.isEmpty == true { listeners[topic] = nil }
    backloggedListeners.remove(listener)
    responses += listener.removeAll()
    finish(listener.inbox)
  }

  /// Routes new questions to `responder`; the previous responder still answers the questions in its
  /// queue.
  mutating func add(_ responder: Responder) {
    let topic = NameKey(name: responder.topic)
    runningResponders.append(responder)
    guard let previous = responders.updateValue(responder, forKey: topic) else { return }
    wake(previous.finish())
  }

  mutating func remove(_ responder: Responder) {
    let topic = NameKey(name: responder.topic)
    if responders[topic] === responder { responders[topic] = nil }
    wake(responder.finish())
  }

  /// Ends all receivers; queued messages can still be read.
  mutating func finishAll() {
    for listener in listeners.values.joined() { finish(listener.inbox) }
    for responder in responders.values { wake(responder.finish()) }
    (listeners, responders, backloggedListeners) = ([:], [:], ObjectList())
  }
}
