// The entry points for user messages: broadcasts, calls and responses. Incoming messages are
// emitted as ``MessageEvent``.
extension Engine {
  package var messageMetrics: ClusterMessage.Metrics { messaging.metrics }

  /// Sends a message to all members, this node included.
  package mutating func broadcast(
    _ payload: [UInt8],
    on topic: String,
    now: Instant
  ) throws(MessageRefusal) {
    tick(now)
    try messaging.broadcast(payload, on: topic, isJoining: isInFirstContact, &node)
  }

  /// Tells the engine how to find out what this node's receivers on a topic have left to read.
  package mutating func readUnread(with read: @escaping @Sendable (String, Instant) -> Unread) {
    messaging.readUnread(with: read)
  }

  /// Throws if a broadcast that can wait should do so, for a peer or for the topic's receivers.
  ///
  /// ``MessageEvent/progress`` signals when to check again.
  package mutating func checkAudience(on topic: String, heedsReceivers: Bool, now: Instant)
    throws(MessageRefusal)
  {
    tick(now)
    guard node.phase == .active else { return }
    guard !isCutOff else { throw messaging.recordRefusal(.alone) }
    if heedsReceivers { try messaging.checkReceivers(on: topic, &node) }
  }

  /// Throws if the node doesn't know its cluster's members yet, or has lost most of them.
  ///
  /// ``MessageEvent/progress`` signals when to check again.
  package mutating func checkMembers() throws(MessageRefusal) {
    if node.phase == .active, isInFirstContact || isCutOff { throw messaging.recordRefusal(.alone) }
  }

  /// The topics with a broadcast that has reached no member, although some should have got it.
  package var unheardTopics: [String] {
    node.livePeerCount > 0 || missesPeers ? messaging.unheardTopics : []
  }

  /// Sends a message or request to the named members.
  ///
  /// By `deadline`, an outcome is reported for each of the returned members.
  package mutating func call(
    _ kind: CallMessage.Kind,
    _ payload: [UInt8],
    on topic: String,
    to names: [String],
    deadline: Instant,
    isNested: Bool = false,
    context: [UInt8] = [],
    envelopeSize: Int = 0,
    now: Instant
  ) throws(MessageRefusal) -> (id: CallID, members: [MemberID]) {
    tick(now)
    try MessageRefusal.check(topic: topic, payloadSize: payload.count - envelopeSize)
    return try messaging.call(
      kind,
      payload,
      on: topic,
      to: names,
      deadline: deadline,
      isNested: isNested,
      context: context,
      &node
    )
  }

  /// Whether no call under `callLimit` can begin.
  package var isAtCallLimit: Bool {
    mutating get { messaging.callCount >= node.configuration.messages.callLimit }
  }

  /// Asks for a ``MessageEvent/progress``, as a refused message does.
  package mutating func awaitProgress() { messaging.isProgressAwaited = true }

  package mutating func respond(
    _ response: CallResponse,
    to call: IncomingCall,
    now: Instant
  ) throws(MessageRefusal) {
    tick(now)
    try messaging.respond(response, to: call, &node)
  }

  /// Keeps the recipients from handling an open call that hasn't reached them yet.
  package mutating func withdrawCall(_ id: CallID) { messaging.withdraw(id) }

  /// Lets the next calls and responses share packets, because more are about to follow.
  ///
  /// They leave at ``endBatch(now:)``, or else after two milliseconds.
  ///
  /// - Returns: False if a batch has already begun.
  package mutating func beginBatch(now: Instant) -> Bool { messaging.beginBatch(at: now) }

  package mutating func endBatch(now: Instant) {
    tick(now)
    messaging.endBatch(&node)
  }

  /// Cancels a call; no further outcome follows.
  package mutating func cancelCall(_ id: CallID) { messaging.cancel(id, at: node.clock) }

  /// Returns whether the live members have acknowledged all of this node's messages.
  ///
  /// Members that have stalled on a broadcast don't count; see ``laggards(on:)``.
  /// If not, ``MessageEvent/progress`` signals when to check again.
  package mutating func hasDeliveredMessages() -> Bool {
    node.isSuperseded || messaging.isDelivered(&node)
  }

  /// Asks the members for their receipts at once, because the program waits for them.
  package mutating func requestReceipts(now: Instant) {
    tick(now)
    if node.phase == .active { messaging.requestReceipts(&node) }
  }

  /// Returns the live members that lack broadcasts.
  package mutating func laggards(on topic: String) -> [MemberID] {
    messaging.laggards(on: topic, &node)
  }
}
