import GrapevineCore
import GrapevineTransport

/// Hands messages to the engine, and waits where that has no room; it doesn't keep the node alive.
struct MessageSender: Sendable {
  let name: String
  let runtime: NodeRuntime
  let hub: NodeHub
  let loop: Node.Loop

  /// How long a node that leaves waits for its last messages to arrive.
  private static var flushLimit: Duration { .seconds(2) }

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

  /// Tries until there is room, or until `deadline`.
  func attempt<Value>(
    on topic: String,
    until deadline: Instant,
    _ body: (inout Engine, Instant) throws(MessageRefusal) -> Value
  ) async throws(NodeError) -> Value {
    let start = MonotonicClock.now()
    while !Task.isCancelled {
      do {
        return try attempt(on: topic, body)
      } catch {
        guard error.code == .queueFull, await pause(since: start, until: deadline) else {
          throw error
        }
      }
    }
    throw .cancelled(name)
  }

  /// Has `handler` answer a question, unless its asker has given up.
  func answer(
    _ call: IncomingCall,
    by handler: @escaping @Sendable (ClusterMessage) async throws -> [UInt8]
  ) async {
    let rest = call.deadline.since(MonotonicClock.now())
    guard rest > 0, !hub.isClosed else { return }
    let response: CallResponse = await loop.run(atMost: .nanoseconds(rest)) {
      do {
        return .answer(try await handler(call.message))
      } catch {
        return .failure(error)
      }
    }
    guard !Task.isCancelled else { return hub.messages.respond(response, to: call) }
    guard MonotonicClock.now() < call.deadline else { return }
    try? await attempt(on: call.message.topic, until: call.deadline) {
      (engine, now) throws(MessageRefusal) in try engine.respond(response, to: call, now: now)
    }
  }

  /// Waits, for a short time, until the live members have all that this node has sent.
  func flush() async {
    let start = MonotonicClock.now()
    while !Task.isCancelled, hub.status == .active,
      !runtime.withEngine({ engine, _ in engine.hasDeliveredMessages() }),
      await pause(since: start, until: start + Self.flushLimit)
    {}
  }

  /// Sleeps the longer, the longer it has waited; false if the time is over.
  ///
  /// A full queue keeps the network busy for far longer, so nothing is gained by waking sooner.
  private func pause(since start: Instant, until deadline: Instant) async -> Bool {
    let now = MonotonicClock.now()
    let time = min(1_000_000 + now.since(start) / 4, 50_000_000, deadline.since(now))
    if time > 0 { await loop.sleep(for: .nanoseconds(time)) }
    return MonotonicClock.now() < deadline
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
    case .full: self.init(.queueFull, value: topic, reason: "\(refusal)")
    case .inactive(.hasLeft): self = .left(name)
    case .inactive(let error): self.init(error, name: name)
    }
  }
}
