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
      return try runtime.withEngine(body)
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
    let outcome = Locked<Result<Value, MessageRefusal>>(.failure(.queued))
    let attempt: BackpressureQueue.Entry.Attempt = { engine, now in
      let result = Result { () throws(MessageRefusal) in try body(&engine, now) }
      outcome.withLock { $0 = result }
      return if case .failure(.full) = result { false } else { true }
    }
    let entry: BackpressureQueue.Entry? = runtime.withEngine { engine, now in
      let queue = hub.messages.backpressure
      guard !(queue.count(in: lane) == 0 && attempt(&engine, now)), now < deadline else {
        return nil
      }
      let entry = BackpressureQueue.Entry(attempt)
      queue.append(entry, to: lane)
      return entry
    }
    if let entry {
      await Responder.Slot.releasing { await loop.wait(for: entry.promise, until: deadline) }
      runtime.inspectEngine { _, _ in entry.withdraw() }
    }
    switch outcome.withLock({ $0 }) {
    case .success(let value): return value
    case .failure(let refusal):
      if entry != nil, Task.isCancelled { throw .cancelled(name) }
      throw hub.endReason(name) ?? NodeError(refusal, topic: lane.topic.name, name: name)
    }
  }

  /// Runs `handler` on a question and sends its answer, unless the caller has timed out.
  func answer(
    _ call: IncomingCall,
    by handler: @escaping @Sendable (ClusterMessage) async throws -> [UInt8]
  ) async {
    let timeLeft = call.deadline.since(MonotonicClock.now())
    guard timeLeft > .zero, !hub.isClosed else { return }
    let response: CallResponse = await loop.run(atMost: Duration(timeLeft)) {
      do {
        return .answer(try await handler(call.message))
      } catch {
        return .failure(error)
      }
    }
    guard !Task.isCancelled else { return hub.messages.respond(response, to: call) }
    guard MonotonicClock.now() < call.deadline else { return }
    let (topic, caller) = (call.message.topic, call.message.sender.name)
    try? await attempt(
      in: .init(.response, topic: topic, recipients: [caller]),
      until: call.deadline
    ) {
      (engine, now) throws(MessageRefusal) in try engine.respond(response, to: call, now: now)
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
