import GrapevineCore
import GrapevineTransport

/// Submits messages to the engine, and waits for capacity when the engine is full.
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

  /// Runs `body`, waiting in `lane` until the engine has capacity or `deadline` passes.
  func attempt<Value: Sendable>(
    in lane: BackpressureQueue.Lane,
    until deadline: Instant,
    _ body: @escaping @Sendable (inout Engine, Instant) throws(MessageRefusal) -> Value
  ) async throws(NodeError) -> Value {
    guard !Task.isCancelled else { throw .cancelled(name) }
    guard !hub.isClosed else { throw .closed(name) }
    var outcome: Result<Value, MessageRefusal> = .failure(.queued)
    let wait: (BackpressureQueue.Entry, Locked<Result<Value, MessageRefusal>>)? = runtime.withEngine
    { engine, now in
      let queue = hub.messages.backpressure
      guard lane.kind.isFollowUp || !hub.isLeaving else {
        outcome = .failure(.inactive(.hasLeft))
        return nil
      }
      if queue.count(in: lane) == 0 {
        outcome = Result { () throws(MessageRefusal) in try body(&engine, now) }
        guard case .failure(.full) = outcome else { return nil }
      }
      guard now < deadline else { return nil }
      let latest = Locked(outcome)
      let entry = BackpressureQueue.Entry(during: now..<deadline) { engine, now in
        let result = Result { () throws(MessageRefusal) in try body(&engine, now) }
        latest.withLock { $0 = result }
        return if case .failure(.full) = result { false } else { true }
      }
      queue.append(entry, to: lane)
      return (entry, latest)
    }
    if let (entry, latest) = wait {
      await OpenQuestion.waiting { await loop.wait(for: entry.promise, until: deadline) }
      runtime.inspectEngine { _, _ in entry.withdraw() }
      outcome = latest.withLock { $0 }
    }
    switch outcome {
    case .success(let value): return value
    case .failure(let refusal):
      if wait != nil, Task.isCancelled { throw .cancelled(name) }
      throw hub.endReason(name) ?? NodeError(refusal, topic: lane.topic.name, name: name)
    }
  }

  /// Sends a handler's response, unless the caller has timed out.
  func respond(_ response: CallResponse, to call: IncomingCall) async {
    if !hub.isClosed { hub.failures.record(response, to: call) }
    guard MonotonicClock.now() < call.deadline else { return }
    let (topic, caller) = (call.message.topic, call.message.sender.name)
    let lane = BackpressureQueue.Lane(.response, topic: topic, recipients: [caller])
    do {
      try await attempt(in: lane, until: call.deadline) {
        (engine, now) throws(MessageRefusal) in try engine.respond(response, to: call, now: now)
      }
    } catch {
      if error.code == .cancelled { hub.messages.respond(response, to: call) }
    }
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
    case .full, .queued: self.init(.queueFull, value: topic, reason: "\(refusal)")
    case .inactive(.hasLeft): self = .left(name)
    case .inactive(let error): self.init(error, name: name)
    }
  }
}
