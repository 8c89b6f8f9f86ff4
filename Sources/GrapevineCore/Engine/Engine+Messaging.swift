// The messages of the node's user; what arrives comes as ``MessageEvent``.
extension Engine {
  package var messageMetrics: ClusterMessage.Metrics { messaging.metrics }

  /// Sends a message to all members, this node included.
  package mutating func broadcast(
    _ payload: [UInt8],
    on topic: String,
    now: Instant
  ) throws(MessageRefusal) {
    tick(now)
    try messaging.broadcast(payload, on: topic, &node)
  }

  /// Sends to members or asks them; an outcome follows for each of those returned, by `deadline`.
  package mutating func call(
    _ kind: CallMessage.Kind,
    _ payload: [UInt8],
    on topic: String,
    to names: [String],
    deadline: Instant,
    isNested: Bool = false,
    now: Instant
  ) throws(MessageRefusal) -> (id: CallID, members: [MemberID]) {
    tick(now)
    return try messaging.call(
      kind,
      payload,
      on: topic,
      to: names,
      deadline: deadline,
      isNested: isNested,
      &node
    )
  }

  package mutating func respond(
    _ response: CallResponse,
    to call: IncomingCall,
    now: Instant
  ) throws(MessageRefusal) {
    tick(now)
    try messaging.respond(response, to: call, &node)
  }

  /// Gives up a call; no further outcome follows.
  package mutating func cancelCall(_ id: CallID) { messaging.cancel(id, at: node.clock) }

  /// Says whether the live members have acknowledged all messages of this node.
  ///
  /// If not, ``MessageEvent/progress`` says when to ask again.
  package mutating func hasDeliveredMessages() -> Bool {
    node.isSilent || messaging.isDelivered(&node)
  }
}
