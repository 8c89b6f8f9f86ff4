public import GrapevineCore
import GrapevineSimulation

/// A `send` or `ask` call that a ``VirtualNode`` has made.
///
/// The call collects responses as the cluster runs.
public final class VirtualCall {
  /// The answers so far, in order of arrival; an acknowledged `send` has one empty answer.
  public fileprivate(set) var answers: [ClusterMessage] = []
  /// The members that won't answer, each with the reason.
  public fileprivate(set) var unanswered: [ClusterMessage.Failure] = []
  private let recipientCount: Int

  fileprivate init(recipientCount: Int) {
    self.recipientCount = recipientCount
  }

  /// Whether every recipient has answered or failed.
  public var isFinished: Bool { answers.count + unanswered.count == recipientCount }
}

/// The message handlers and pending calls of a ``VirtualNode``; the handlers survive a restart.
final class VirtualHandlers {
  fileprivate var listeners: [NameKey: [(ClusterMessage.Notice) -> Void]] = [:]
  fileprivate var responders: [NameKey: (ClusterMessage) throws -> [UInt8]] = [:]
  fileprivate var calls: [CallID: VirtualCall] = [:]

  /// Dispatches a message event.
  ///
  /// Handlers run in a separate simulation step, so that they can use the cluster.
  func handle(_ event: MessageEvent, at node: Int, in simulation: Simulation) {
    let id = simulation.engine(at: node).localID
    func notify(_ notice: ClusterMessage.Notice, on topic: String) {
      for listener in listeners[NameKey(name: topic)] ?? [] {
        simulation.schedule(at: simulation.now, for: node) {
          if $0.state(of: node).isAlive, $0.engine(at: node).localID == id { listener(notice) }
        }
      }
    }
    switch event {
    case .broadcast(let message): notify(.message(message), on: message.topic)
    case .missed(let count, let topic, _): notify(.missed(count: count), on: topic)
    case .call(let call): simulation.respond(to: call, at: node) { self.response(to: call) }
    case .progress: break
    case .outcome(let id, let outcome):
      switch outcome {
      case .success(let answer): calls[id]?.answers.append(answer)
      case .failure(let failure): calls[id]?.unanswered.append(failure)
      }
      if calls[id]?.isFinished == true { calls[id] = nil }
    }
  }

  private func response(to call: IncomingCall) -> CallResponse {
    let topic = NameKey(name: call.message.topic)
    guard call.isQuestion else {
      guard let listeners = listeners[topic] else { return .noListener }
      for listener in listeners { listener(.message(call.message)) }
      return .accepted
    }
    do {
      return try responders[topic].map { .answer(try $0(call.message)) } ?? .noListener
    } catch {
      return .failure(error)
    }
  }
}

extension VirtualNode {
  /// Calls `handler` with each message on `topic` from now on, even after a restart.
  ///
  /// A handler that captures a node creates a reference cycle with the cluster. Capture the cluster
  /// as `unowned` instead.
  public func receive(
    _ topic: String,
    _ handler: @escaping (ClusterMessage) -> Void,
    onMissed: @escaping (_ count: Int) -> Void = { _ in }
  ) {
    handlers.listeners[NameKey(name: topic), default: []].append { notice in
      switch notice {
      case .message(let message): handler(message)
      case .missed(let count): onMissed(count)
      }
    }
  }

  /// Answers the questions on `topic` from now on, even after a restart.
  public func answer(
    _ topic: String,
    _ handler: @escaping (ClusterMessage) throws -> some ClusterMessage.Payload
  ) {
    handlers.responders[NameKey(name: topic)] = { try handler($0).payloadBytes }
  }

  /// Sends a message to all live members, this node included.
  ///
  /// - Throws: ``VirtualClusterError`` with the code `notRunning` if the node has crashed or is
  ///   paused, or `invalidValue` if the node refuses the message.
  public func broadcast(
    _ topic: String,
    _ payload: some ClusterMessage.Payload
  ) throws(VirtualClusterError) {
    try withEngine { try $0.broadcast(payload.payloadBytes, on: topic, now: $1) }
  }

  /// Sends a message to one member.
  ///
  /// - Throws: ``VirtualClusterError`` as ``broadcast(_:_:)`` does.
  @discardableResult
  public func send(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    to member: String,
    timeout: Duration = .seconds(10)
  ) throws(VirtualClusterError) -> VirtualCall {
    try call(.send, topic, payload.payloadBytes, [member], timeout)
  }

  /// Asks members a question.
  ///
  /// - Throws: ``VirtualClusterError`` as ``broadcast(_:_:)`` does.
  public func ask(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    to recipients: ClusterMessage.Recipients = .all,
    timeout: Duration = .seconds(10)
  ) throws(VirtualClusterError) -> VirtualCall {
    try call(.ask, topic, payload.payloadBytes, recipients.choose(from: members), timeout)
  }

  /// The message counters of the node's current process.
  ///
  /// A virtual node has no receiver queues, so it doesn't count `unheard` or `overflows`.
  public var messageMetrics: ClusterMessage.Metrics { simulation.engine(at: index).messageMetrics }

  private var handlers: VirtualHandlers { cluster.handlers[index] }

  private func call(
    _ kind: CallMessage.Kind,
    _ topic: String,
    _ bytes: [UInt8],
    _ names: [String],
    _ timeout: Duration
  ) throws(VirtualClusterError) -> VirtualCall {
    try withEngine { engine, now in
      let end = now + timeout
      let started = try engine.call(kind, bytes, on: topic, to: names, deadline: end, now: now)
      let call = VirtualCall(recipientCount: started.members.count)
      if !call.isFinished { handlers.calls[started.id] = call }
      return call
    }
  }

  private func withEngine<Value>(
    _ body: (inout Engine, Instant) throws -> Value
  ) throws(VirtualClusterError) -> Value {
    try requireRunning()
    do {
      return try simulation.mutate(index) { engine, now in Result { try body(&engine, now) } }
        .get()
    } catch {
      throw VirtualClusterError(.invalidValue, "\(name): \(error)")
    }
  }
}
