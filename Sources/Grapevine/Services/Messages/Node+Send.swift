public import GrapevineCore
import GrapevineTransport

/// The node's API for sending messages: `broadcast`, `send` and `ask`.
extension Node {
  /// The behavior of a call when the node's send queue is full.
  public enum WhenFull: Sendable, Hashable {
    /// Wait for capacity behind earlier calls, up to the call's timeout.
    case wait
    /// Throw `queueFull` immediately.
    case fail
  }

  /// Sends a message to all live members, including this node, without waiting for the network.
  ///
  /// Each member receives the message once. This node's broadcasts on one topic arrive in order. A
  /// member that is cut off for longer than `gossip.messages.retention` learns how many broadcasts
  /// it missed.
  ///
  /// - Throws: ``NodeError``, in which case nothing was sent. The code is one of these:
  ///   - `queueFull` if this node sends faster than the cluster receives.
  ///   - `invalidMessage` if the topic is empty or too long, or the payload is too large.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  public func broadcast(_ topic: String, _ payload: some ClusterMessage.Payload) throws(NodeError) {
    let bytes = payload.payloadBytes
    try sender.attempt(on: topic) { (engine, now) throws(MessageRefusal) in
      try engine.broadcast(bytes, on: topic, now: now)
    }
    hub.messages.recordSent(on: topic)
  }

  /// Broadcasts a message, and waits for capacity if the send queue is full.
  ///
  /// - Throws: The same errors as ``broadcast(_:_:)-(String,_)``, but `queueFull` only after
  ///   `timeout` has expired. Also ``NodeError`` with the code `cancelled` if the task was
  ///   cancelled. In each case nothing was sent.
  public func broadcast(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    timeout: Duration
  ) async throws(NodeError) {
    let bytes = payload.payloadBytes
    let lane = BackpressureQueue.Lane(.broadcast, topic: topic)
    try await sender.attempt(in: lane, until: MonotonicClock.now() + timeout) {
      (engine, now) throws(MessageRefusal) in try engine.broadcast(bytes, on: topic, now: now)
    }
    hub.messages.recordSent(on: topic)
  }

  /// Sends a message to one member, and returns when a receiver on that member has accepted it.
  ///
  /// An accepted message reaches the receiver unless the receiver is cancelled or its node stops
  /// without leaving. The member receives the message at most once, even if the call throws.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `sendFailed` if the member didn't confirm that it accepted the message. The cause is a
  ///     ``/GrapevineCore/ClusterMessage/Failure``.
  ///   - `unknownMember` if the node knows no member with this name.
  ///   - `queueFull` if the send queue is full; with `.wait`, only after `timeout` has expired.
  ///   - `invalidMessage` if the topic is empty or too long, or the payload is too large.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task was cancelled.
  public func send(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    to member: String,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) {
    let call = OutgoingCall(
      kind: .send,
      topic: topic,
      payload: payload.payloadBytes,
      recipients: [member],
      deadline: MonotonicClock.now() + timeout,
      whenFull: whenFull
    )
    _ = try await sender.response(to: call)
  }

  /// Asks members a question, which they answer with ``answer(_:_:)-(String,_)``.
  ///
  /// ```swift
  /// let answers = try await node.ask("load", "", to: .having("role", "web"))
  /// for await answer in answers { print(answer.sender.name, answer.text) }
  /// for failure in answers.unanswered { print(failure) }
  /// ```
  ///
  /// - Throws: ``NodeError`` with the code `unknownMember`, `queueFull`, `invalidMessage`, `left`,
  ///   `nameTaken`, `closed` or `cancelled`. In each case no member was asked.
  public func ask(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    to recipients: ClusterMessage.Recipients = .all,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) -> Answers {
    let call = OutgoingCall(
      kind: .ask,
      topic: topic,
      payload: payload.payloadBytes,
      recipients: recipients.choose(from: runtime.members()),
      deadline: MonotonicClock.now() + timeout,
      whenFull: whenFull
    )
    let trace = hub.messages.tracer?.startSpan(.ask, on: topic, to: .members(call.recipients))
    let limit = watcherQueueByteLimit
    do {
      let pending = try await sender.start(call, context: trace?.context ?? []) { id, members in
        let pending = PendingCall(id: id, members: members, byteLimit: limit, span: trace?.span)
        return (.group(pending), pending)
      }
      return Answers(pending, router: hub.messages)
    } catch {
      trace?.span.end(failure: error)
      throw error
    }
  }

  /// Waits until all live members have acknowledged this node's messages; false after `limit`.
  package func waitForDelivery(atMost limit: Duration) async -> Bool {
    await Departure(node: self, drain: .zero).waitForDelivery(atMost: limit)
  }

  /// Returns the live members that lack broadcasts, but have stalled too long to be awaited.
  package func abandonedMembers(on topic: String) -> [MemberID] {
    runtime.withEngine { engine, _ in engine.abandonedMembers(on: topic) }
  }
}
