import GrapevineCore
import GrapevineTransport

/// A `send` or an `ask` that is about to start.
struct OutgoingCall: Sendable {
  let kind: CallMessage.Kind
  let topic: String
  let payload: [UInt8]
  let recipients: [String]
  let deadline: Instant
  var whenFull: Node.WhenFull = .wait
  /// The recipient of a question about a key.
  var holder: MemberID?
}

extension MessageSender {
  /// Makes a call to one member, and returns its response.
  func response(to call: OutgoingCall) async throws(NodeError) -> ClusterMessage {
    try await traced(call.kind, on: call.topic, to: .members(call.recipients)) {
      context throws(NodeError) in try await response(to: call, context: context)
    }
  }

  /// Makes a call that already has a span.
  func response(to call: OutgoingCall, context: [UInt8]) async throws(NodeError) -> ClusterMessage {
    let promise = Promise<MessageRouter.Outcome?>()
    let (id, members) = try await start(call, context: context) { (.single(promise), ($0, $1)) }
    switch await OpenQuestion.waiting({ await promise.value { promise.fulfill(nil) } }) {
    case .success(let message): return message
    case .failure(let failure): throw error(for: failure, on: call.topic)
    case nil:
      runtime.withEngine { engine, _ in engine.withdrawCall(id) }
      hub.messages.cancel(id)
      throw error(for: ClusterMessage.Failure(members[0], .cancelled), on: call.topic)
    }
  }

  /// Starts a call, whose outcomes go to the caller that `makeCaller` returns.
  func start<Value: Sendable>(
    _ call: OutgoingCall,
    context: [UInt8],
    _ makeCaller: @escaping @Sendable (CallID, [MemberID]) -> (MessageRouter.Caller, Value)
  ) async throws(NodeError) -> Value {
    // A holder limits the requests for each key. Under `callLimit`, one stuck key would block all.
    let kind: BackpressureQueue.Lane.Kind =
      call.holder != nil
      ? .shardCall : OpenQuestion.current?.isAwaited == true ? .nestedCall : .call
    let lane = BackpressureQueue.Lane(kind, topic: call.topic, recipients: call.recipients)
    let timeout = call.deadline.since(MonotonicClock.now())
    let value = try await attempt(in: lane, until: call.whenFull == .wait ? call.deadline : .zero) {
      [router = hub.messages] (engine, now) throws(MessageRefusal) in
      // The engine would report this as `down`, which leaves open whether the request arrived.
      if let holder = call.holder, engine.status(of: MemberKey(holder))?.state != .alive {
        throw .unknownMember(holder.name)
      }
      let (id, members) = try engine.call(
        call.kind,
        call.payload,
        on: call.topic,
        to: call.recipients,
        deadline: call.deadline,
        isNested: kind != .call,
        context: context,
        now: now
      )
      let (caller, value) = makeCaller(id, members)
      router.register(
        .init(caller: caller, lane: lane, timeout: timeout),
        as: id,
        &engine,
        now: now
      )
      return value
    }
    hub.messages.recordSent(on: call.topic)
    return value
  }

  /// Returns the error to throw for a failed call to one member.
  func error(for failure: ClusterMessage.Failure, on topic: String) -> NodeError {
    var error =
      failure.reason == .cancelled
      ? hub.endReason(name) ?? .cancelled(name)
      : NodeError(
        .sendFailed,
        value: topic,
        reason: "\(failure)",
        members: [failure.member],
        cause: failure
      )
    error.mayHaveBeenHandled = failure.reason != .noListener && failure.reason != .busy
    return error
  }
}
