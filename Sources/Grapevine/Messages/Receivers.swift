import GrapevineCore

/// A node's listeners and responders by topic, and the responses that follow from their queues.
struct Receivers {
  private var listeners: [NameKey: [Listener]] = [:]
  private var responders: [NameKey: Responder] = [:]
  /// The listeners with sends that wait to be accepted.
  private var holders = ObjectList<Listener>()
  /// The questions that are queued or being answered.
  var questionCount = 0
  /// Says that the node is leaving, and takes no further calls.
  var refusesCalls = false
  private(set) var unheardCount = 0
  private(set) var overflowCount = 0
  // What is left to do after unlocking.
  var woken: [Waiters] = []
  var responses: [(response: CallResponse, call: IncomingCall)] = []

  /// Says that all calls that the node has taken are finished.
  var isIdle: Bool { questionCount == 0 && listeners.values.joined().allSatisfy(\.isIdle) }

  /// The sends that were accepted and that no receiver has read.
  var unreadCount: Int { listeners.values.joined().reduce(0) { $0 + $1.unreadCount } }

  /// The receivers of a topic, and the messages that wait for them.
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
      queues[topic]?.messageCount += responder.inbox.count
    }
    return queues
  }

  mutating func wake(_ readers: Waiters) {
    if woken.last !== readers { woken.append(readers) }
  }

  mutating func finish(_ inbox: Inbox<some Sendable>) {
    inbox.finish()
    wake(inbox.readers)
  }

  private mutating func refuse(_ calls: [IncomingCall]) {
    responses += calls.map { (.noListener, $0) }
  }
}

// MARK: Messages that arrive

extension Receivers {
  mutating func enqueue(_ call: IncomingCall, nodeIsCalling: Bool) {
    guard !refusesCalls else { return refuse([call]) }
    guard call.isQuestion else {
      return enqueue(call.message, as: PendingSend(call), nodeIsCalling: nodeIsCalling)
    }
    guard let inbox = responders[NameKey(name: call.message.topic)]?.inbox else {
      unheardCount += 1
      return refuse([call])
    }
    guard inbox.append(call, size: call.message.payload.count) else {
      overflowCount += 1
      return responses.append((.busy, call))
    }
    questionCount += 1
    wake(inbox.readers)
  }

  mutating func enqueue(
    _ message: ClusterMessage,
    as send: PendingSend? = nil,
    nodeIsCalling: Bool = false
  ) {
    let listeners = listeners[NameKey(name: message.topic)] ?? []
    let full = listeners.filter { !$0.append(message, as: send) }
    unheardCount += listeners.isEmpty ? 1 : 0
    overflowCount += full.count
    if let send, full.count == listeners.count {
      // Its sender hears of it, so nobody here has missed it.
      return responses.append((listeners.isEmpty ? .noListener : .busy, send.call))
    }
    for listener in full { listener.inbox.miss(1) }
    for listener in listeners {
      if send != nil { acceptSends(of: listener, nodeIsCalling: nodeIsCalling) }
      wake(listener.inbox.readers)
    }
  }

  mutating func miss(_ count: Int, on topic: String) {
    for listener in listeners[NameKey(name: topic)] ?? [] {
      listener.inbox.miss(count)
      wake(listener.inbox.readers)
    }
  }

  mutating func acceptSends(of listener: Listener, nodeIsCalling: Bool) {
    responses += listener.takeAcknowledgements(nodeIsCalling: nodeIsCalling).map { (.taken, $0) }
    if !listener.holdsSends {
      holders.remove(listener)
    } else if !holders.contains(listener) {
      holders.append(listener)
    }
  }

  /// The node begins to wait for a call, and any busy receiver may be the caller.
  mutating func acceptHeldSends() {
    for listener in holders { acceptSends(of: listener, nodeIsCalling: true) }
  }

  /// Refuses the questions that no handler has begun, and the sends that aren't accepted.
  mutating func refuseQueuedCalls() {
    for listener in holders { refuse(listener.dropHeldSends()) }
    for responder in responders.values { refuseQuestions(of: responder) }
  }

  private mutating func refuseQuestions(of responder: Responder) {
    let calls = responder.inbox.removeAll()
    questionCount -= calls.count
    refuse(calls)
  }
}

// MARK: Receivers that come and go

extension Receivers {
  mutating func add(_ listener: Listener, on topic: String) {
    listeners[NameKey(name: topic), default: []].append(listener)
  }

  mutating func remove(_ listener: Listener, on topic: String) {
    let rest = listeners[NameKey(name: topic)]?.filter { $0 !== listener } ?? []
    listeners[NameKey(name: topic)] = rest.isEmpty ? nil : rest
    holders.remove(listener)
    refuse(listener.dropHeldSends())
    listener.inbox.removeAll()
    finish(listener.inbox)
  }

  /// Has questions go to `responder`; the one before it still answers those that it has.
  mutating func add(_ responder: Responder, on topic: String) {
    guard let former = responders.updateValue(responder, forKey: NameKey(name: topic)) else {
      return
    }
    finish(former.inbox)
  }

  mutating func remove(_ responder: Responder, on topic: String) {
    if responders[NameKey(name: topic)] === responder { responders[NameKey(name: topic)] = nil }
    refuseQuestions(of: responder)
    finish(responder.inbox)
  }

  /// Ends all receivers; what is queued is still read.
  mutating func finishAll() {
    for listener in listeners.values.joined() { finish(listener.inbox) }
    for responder in responders.values { finish(responder.inbox) }
    (listeners, responders, holders) = ([:], [:], ObjectList())
  }
}
