import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// Sends a node's messages, and turns their results into answers and errors.
///
/// It doesn't keep the node alive.
struct MessageSender: Sendable {
  let name: String
  let runtime: NodeRuntime
  let hub: NodeHub
  let loop: Node.Loop

  func attempt<Value>(
    on topic: String,
    _ body: (inout Engine, Instant) throws(MessageRefusal) -> Value
  ) throws(NodeError) -> Value {
    guard !hub.isClosed else { throw .closed(name) }
    do {
      return try runtime.withEngine { (engine, now) throws(MessageRefusal) in
        guard !hub.isLeaving else { throw .inactive(.hasLeft) }
        return try body(&engine, now)
      }
    } catch {
      throw NodeError(error, topic: topic, name: name)
    }
  }

  /// Makes a call to one member or shard, and returns its answer.
  ///
  /// `key` names a question about a key in errors.
  func answer(to message: consuming Outgoing, key: String? = nil) async throws(NodeError)
    -> ClusterMessage
  {
    let (topic, span) = (message.topic, startSpan(for: &message))
    let result = await result(of: message)
    guard case .answered(let answer) = result else {
      let error = error(for: result, on: topic, key: key)
      span?.end(failure: error)
      throw error
    }
    span?.end(failure: nil)
    return answer
  }

  /// Waits until the engine has taken a broadcast, or a question to a group.
  func send(_ message: Outgoing, for group: PendingCall? = nil) async throws(NodeError) {
    let result = await result(of: message, for: group)
    guard case .sent = result else { throw error(for: result, on: message.topic) }
  }

  /// Waits until the node knows its cluster's members, and returns whether it has lost all peers.
  func waitForMembers(until deadline: Instant, topic: String) async throws(NodeError) -> Bool {
    var missesPeers: Bool?
    func check() -> Bool {
      missesPeers = runtime.withEngine { engine, _ in
        (try? engine.checkMembers()) == nil ? nil : engine.missesPeers
      }
      return missesPeers != nil || hub.status != .active
    }
    await hub.messages.progress.wait(for: check(), until: deadline, on: loop)
    if let missesPeers { return missesPeers }
    try hub.checkActive(name)
    throw Task.isCancelled ? .cancelled(name) : NodeError(.alone, topic: topic, name: name)
  }

  /// Sends a handler's response, and waits for room if the engine is full.
  func respond(_ response: CallResponse, to call: IncomingCall) async {
    if hub.messages.waitingCount == 0 || Task.isCancelled {
      let isSent = runtime.withEngine { engine, now in
        hub.messages.batcher.prepare(&engine, of: runtime, now: now)
        return (try? engine.respond(response, to: call, now: now)) != nil
      }
      guard !isSent else { return }
    }
    let target = Outgoing.Target.caller(of: call, response)
    let message = Outgoing([], on: call.message.topic, to: target, deadline: call.deadline)
    _ = await hub.messages.result(of: message, on: runtime)
  }

  /// Returns the error to throw for a message that has failed.
  func error(for result: CallResult, on topic: String, key: String? = nil) -> NodeError {
    var error: NodeError =
      switch result {
      case .failed(let failure) where failure.reason != .cancelled:
        NodeError(
          .sendFailed,
          value: topic,
          reason: "\(failure)",
          members: [failure.member],
          cause: failure
        )
      case .refused(let refusal):
        hub.endReason(name) ?? NodeError(refusal, topic: topic, name: name)
      case .notHandled(let reason):
        NodeError(
          .notHandled,
          value: key ?? topic,
          reason: "the request was not handled: \(reason)"
        )
      case .cancelled, .failed, .sent, .answered: hub.endReason(name) ?? .cancelled(name)
      }
    error.mayHaveBeenHandled = result.mayHaveBeenHandled
    return error
  }

  private func result(of message: consuming Outgoing, for group: PendingCall? = nil) async
    -> CallResult
  {
    guard let handler = HandlerContext.current else {
      return await hub.messages.result(of: message, for: group, on: runtime)
    }
    message.isNested = handler.awaitedJob != nil
    if let chain = handler.chain {
      message.context = chain.context(withTrace: message.context)
    }
    let isAboutKey = if case .shard = message.target { true } else { false }
    // A broadcast waits for no other handler.
    let count = if case .everyone = message.target { 0 } else { 1 }
    handler.changeCallCount(by: count, isAboutKey: isAboutKey)
    defer { handler.changeCallCount(by: -count, isAboutKey: isAboutKey) }
    return await hub.messages.result(of: message, for: group, on: runtime)
  }
}

extension Node {
  var sender: MessageSender { MessageSender(name: name, runtime: runtime, hub: hub, loop: loop) }
}

extension NodeError {
  init(_ refusal: MessageRefusal, topic: String, name: String) {
    switch refusal {
    case .invalidTopic, .tooLarge: self.init(.invalidMessage, value: topic, reason: "\(refusal)")
    case .unknownMember(let member):
      self.init(.unknownMember, value: member, reason: "this node knows no member of this name")
    case .full, .queued, .unread: self.init(.queueFull, value: topic, reason: "\(refusal)")
    case .alone: self.init(.unreached, value: topic, reason: "\(refusal)")
    case .inactive(.hasLeft): self = .left(name)
    case .inactive(let error): self.init(error, name: name)
    }
  }
}
