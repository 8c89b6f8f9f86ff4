public import GrapevineCore
import GrapevineRequests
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
  /// it missed. So does a receiver that is slower than this node; to wait for it, pass a `timeout`.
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

  /// Broadcasts a message, and first waits for the seeds, for room and for slow receivers.
  ///
  /// - Throws: The same errors as ``broadcast(_:_:)-(String,_)``, but `queueFull` only after
  ///   `timeout` has expired. Also ``NodeError`` with the code `unreached` if the node is then cut
  ///   off, or `cancelled` if the task was cancelled. In each case nothing was sent.
  public func broadcast(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    timeout: Duration
  ) async throws(NodeError) {
    var message = Outgoing(payload.payloadBytes, on: topic, to: .everyone, timeout, .wait)
    message.heedsReceivers = !hub.messages.readers.mayWaitForItself(on: topic)
    try await sender.send(message)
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
  ///   - `unreached` if it knows none, and is still joining or cut off when `timeout` expires.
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
    var call = Outgoing(payload.payloadBytes, on: topic, to: .member(member), timeout, whenFull)
    call.kind = .send
    _ = try await sender.answer(to: call)
  }

  /// Asks members a question, which they answer with ``answer(_:_:)-(String,_)``.
  ///
  /// ```swift
  /// let answers = try await node.ask("load", "", to: .having("role", "web"))
  /// for await answer in answers { print(answer.sender.name, answer.text) }
  /// for failure in answers.unanswered { print(failure) }
  /// ```
  ///
  /// The call waits for the seeds within `timeout`.
  ///
  /// - Throws: ``NodeError`` with the code `unreached`, `unknownMember`, `queueFull`,
  ///   `invalidMessage`, `left`, `nameTaken`, `closed` or `cancelled`. In each case no member was
  ///   asked.
  public func ask(
    _ topic: String,
    _ payload: some ClusterMessage.Payload,
    to recipients: ClusterMessage.Recipients = .all,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) -> Answers {
    let deadline = MonotonicClock.now() + timeout
    // The survivor of a pair may be cut off, so its peer must show among the unanswered.
    let missesPeers =
      recipients.names == nil
      ? try await sender.waitForMembers(until: deadline, topic: topic) : false
    let names = recipients.choose(from: members, withDown: missesPeers)
    var call = Outgoing(payload.payloadBytes, on: topic, to: .group(names), deadline: deadline)
    call.waitsForRoom = whenFull == .wait
    let (ticket, span) = (hub.messages.makeTicket(), sender.startSpan(for: &call))
    let pending = PendingCall(ticket: ticket, byteLimit: watcherQueueByteLimit, span: span)
    do {
      try await sender.send(call, for: pending)
      return Answers(pending, router: hub.messages)
    } catch {
      span?.end(failure: error)
      throw error
    }
  }

  /// Waits until the live members have this node's messages or have stalled; false after `limit`.
  package func waitForDelivery(atMost limit: Duration) async -> Bool {
    await Departure(node: self, drain: .zero).waitForDelivery(atMost: limit)
  }

  /// Returns the live members that lack broadcasts.
  package func laggards(on topic: String) -> [MemberID] {
    runtime.withEngine { engine, _ in engine.laggards(on: topic) }
  }
}

extension Outgoing {
  init(
    _ payload: [UInt8],
    on topic: String,
    to target: Target,
    _ timeout: Duration,
    _ whenFull: Node.WhenFull
  ) {
    self.init(payload, on: topic, to: target, deadline: MonotonicClock.now() + timeout)
    waitsForRoom = whenFull == .wait
  }
}
