/// The engine's entry point for messages, which sends and delivers broadcasts, calls and responses.
///
/// All messages travel in channels, which deliver once and in order. Channels are independent of
/// replicated state and of each other, so no channel blocks another.
struct Messaging: Sendable {
  var outgoing = OutgoingChannels()
  var incoming = ChannelTable<IncomingChannel>()
  var dormant = DormantChannels()
  var calls = Calls()
  var courier = Courier()
  /// When this node first learned of another member.
  var joinedAt = Instant.never
  /// When memory was last reclaimed from the incoming channels.
  var reclaimedAt = Instant.zero
  /// The earliest time at which a full table of incoming channels closes its idle ones again.
  var nextClosingAt: Instant = .zero
  /// Whether the driver is waiting for a ``MessageEvent/progress`` event.
  var isProgressAwaited = false
  private var progressAt = Instant.never
  private(set) var nextDue = Instant.never

  var metrics: ClusterMessage.Metrics {
    var metrics = courier.metrics
    metrics.callsFailed = calls.failureCount
    metrics.sendBufferSize = outgoing.size
    metrics.receiveBufferSize = incoming.size
    metrics.channelCount = openCount
    return metrics
  }

  /// Whether any channel is open or dormant.
  var hasChannels: Bool { openCount + dormant.count > 0 }
  var callCount: Int { calls.count }
  private var openCount: Int { outgoing.table.count + incoming.count }

  /// Returns whether the live members have acknowledged every message that this node has sent.
  mutating func isDelivered(_ node: inout LocalNode) -> Bool {
    defer { schedule() }
    let isDone = outgoing.table.ids.allSatisfy { id in
      outgoing.table.update(id) { $0.isDelivered(&node) } ?? true
    }
    isProgressAwaited = isProgressAwaited || !isDone
    return isDone
  }

  mutating func requestReceipts(_ node: inout LocalNode) {
    for id in outgoing.table.ids {
      outgoing.table.update(id) {
        if !$0.isDelivered(&node) { $0.requestReceipts(&courier, &node) }
      }
    }
    schedule()
  }

  func laggards(on topic: String, _ node: inout LocalNode) -> [MemberID] {
    outgoing.broadcastChannelID(on: topic).flatMap { outgoing.table[$0] }?.laggards(&node) ?? []
  }

  /// The topics with a broadcast that no member has acknowledged.
  var unheardTopics: [String] {
    outgoing.table.ids.compactMap { outgoing.table[$0] }.filter(\.isUnheard)
      .map(\.channel.header.topic)
  }

  mutating func readUnread(with read: @escaping @Sendable (String, Instant) -> Unread) {
    courier.unread = read
  }

  func verifyLimits(_ limits: GossipConfiguration.Messages) throws(BrokenInvariant) {
    let count = max(outgoing.table.count, incoming.count, dormant.count)
    try require(count <= limits.channelLimit, "\(count) channels")
    try require(calls.count - calls.nestedCount <= limits.callLimit, "\(calls.count) calls")
    // The last record may have started a maximum-size message, and completed many empty messages
    // that take only three bytes each on the wire.
    let slack = ClusterMessage.payloadSizeLimit + limits.window * MessageLog.overhead
    try require(incoming.size <= limits.receiveByteLimit + slack, "\(incoming.size) bytes received")
  }

  mutating func schedule() {
    nextDue = min(
      calls.dueAt,
      outgoing.table.nextDue,
      incoming.nextDue,
      courier.paths.nextDue,
      progressAt
    )
  }

  /// Schedules a progress event if the driver is waiting; one event covers a whole batch of
  /// packets.
  mutating func recordProgress(at now: Instant) {
    guard isProgressAwaited else { return }
    (isProgressAwaited, progressAt) = (false, max(now, outgoing.nextEvictionAt))
  }

  mutating func recordRefusal(_ refusal: MessageRefusal) -> MessageRefusal {
    courier.metrics.refusals += 1
    isProgressAwaited = true
    return refusal
  }
}

// MARK: Sending

extension Messaging {
  mutating func broadcast(
    _ payload: [UInt8],
    on topic: String,
    isJoining: Bool,
    _ node: inout LocalNode
  ) throws(MessageRefusal) {
    try MessageRefusal.check(topic: topic, payloadSize: payload.count)
    try Self.checkActive(node)
    try send(payload, on: topic, to: [.everyone], &node)
    if isJoining, let id = outgoing.broadcastChannelID(on: topic) {
      outgoing.table.update(id) { $0.setJoining(true, &node) }
    }
    courier.metrics.broadcastsOut += 1
    deliver(ClusterMessage(sender: node.id, topic: topic, payload: payload), &node)
  }

  /// Throws if a broadcast that can wait should wait for the topic's receivers.
  mutating func checkReceivers(on topic: String, _ node: inout LocalNode) throws(MessageRefusal) {
    guard let id = outgoing.broadcastChannelID(on: topic) else { return }
    let own = courier.unread?(topic, node.clock) ?? Unread()
    guard let time = outgoing.table.update(id, { $0.checkReceivers(own: own, &courier, &node) }),
      let time
    else { return }
    progressAt = min(progressAt, time)
    schedule()
    throw recordRefusal(.unread)
  }

  /// Starts a `send` or an `ask`, and returns the call's ID and its recipients.
  ///
  /// Each recipient gets one outcome event. A nested call, which a handler makes, is exempt from
  /// `callLimit`. The calls that wait for that handler may have exhausted the limit. Questions
  /// about keys have their own limits, and count as nested too.
  mutating func call(
    _ kind: CallMessage.Kind,
    _ payload: [UInt8],
    on topic: String,
    to names: [String],
    deadline: Instant,
    isNested: Bool,
    context: [UInt8],
    _ node: inout LocalNode
  ) throws(MessageRefusal) -> (id: CallID, members: [MemberID]) {
    defer { schedule() }
    try Self.checkActive(node)
    var keys: [MemberKey] = []
    for name in names {
      guard let key = node.members.key(named: name) else { throw .unknownMember(name) }
      keys.append(key)
    }
    if keys.count > 1 { keys = Set(keys).sorted() }
    let group = Calls.Group(topic: NameKey(name: topic), recipients: keys)
    guard isNested || calls.hasCapacity(in: group, limit: node.configuration.messages.callLimit)
    else {
      throw recordRefusal(.full(setting: "callLimit"))
    }
    let message = CallMessage(
      kind: kind,
      call: node.instance &+ node.outbox.nextTicket(),
      timeout: CallMessage.timeout(for: deadline.since(node.clock)),
      payload: payload,
      context: context
    )
    try send(message, on: topic, to: keys, deadline: deadline, &node)
    courier.metrics.callsOut += keys.count
    let members = node.members.identities(of: keys)
    calls.begin(message.call, to: members, in: group, isNested: isNested, deadline: deadline, &node)
    return (message.call, members)
  }

  mutating func respond(
    _ response: CallResponse,
    to call: IncomingCall,
    _ node: inout LocalNode
  ) throws(MessageRefusal) {
    // Look up the caller by name, since it may have moved to a later generation.
    guard !node.isSuperseded, let key = node.members.key(named: call.message.sender.name) else {
      return
    }
    let message = CallMessage(kind: response.kind, call: call.id, payload: response.payload)
    try send(message, on: call.message.topic, to: [key], deadline: call.deadline, &node)
  }

  mutating func beginBatch(at now: Instant) -> Bool {
    guard now >= courier.batch.endsAt else { return false }
    courier.batch = (now.advanced(by: Courier.batchLimit), [])
    return true
  }

  mutating func endBatch(_ node: inout LocalNode) {
    for id in exchange(&courier.batch, with: (.zero, [])).channels {
      outgoing.table.update(id) { $0.send(&courier, &node) }
    }
    schedule()
  }

  /// Continues a channel that has waited for room on the stream to a member.
  mutating func resumeStream(to key: MemberKey, _ node: inout LocalNode) {
    guard let id = courier.streamWaiters.removeValue(forKey: key) else { return }
    outgoing.table.update(id) { $0.send(&courier, &node) }
    schedule()
  }

  mutating func cancel(_ id: CallID, at now: Instant) {
    calls.remove(id)
    recordProgress(at: now)
    schedule()
  }

  mutating func withdraw(_ id: CallID) { calls.withdraw(id, from: &outgoing) }

  mutating func endCalls(_ node: inout LocalNode) { calls.endAll(&node) }

  private mutating func send(
    _ message: CallMessage,
    on topic: String,
    to keys: [MemberKey],
    deadline: Instant,
    _ node: inout LocalNode
  ) throws(MessageRefusal) {
    let isCall = message.kind == .send || message.kind == .ask
    // Respond even to a caller that is marked down, since its call has just shown that it is alive.
    let peers: [Destination] = keys.compactMap {
      $0 != node.key && (!isCall || node.members.isLive($0)) ? .member($0) : nil
    }
    try send(
      message.body,
      on: topic,
      to: peers,
      term: CallQueue.Term(
        deadline: deadline,
        call: isCall ? message.call : nil,
        preamble: message.preamble,
        head: message.head
      ),
      &node
    )
    if keys.contains(node.key) { deliver(message, on: topic, from: node.id, at: node.clock, &node) }
  }

  private mutating func send(
    _ bytes: [UInt8],
    on topic: String,
    to targets: [Destination],
    term: CallQueue.Term? = nil,
    _ node: inout LocalNode
  ) throws(MessageRefusal) {
    defer { schedule() }
    courier.paths.assumeRoundTrip(&node)
    do {
      try outgoing.send(bytes, on: topic, to: targets, term: term, &courier, &node)
    } catch {
      throw recordRefusal(error)
    }
  }

  private static func checkActive(_ node: borrowing LocalNode) throws(MessageRefusal) {
    do {
      try node.checkWritable()
    } catch {
      throw .inactive(error)
    }
  }
}

// MARK: Timers and membership

extension Messaging {
  mutating func advance(_ node: inout LocalNode) {
    let callCount = calls.count
    calls.advance(&outgoing, &node)
    if calls.count < callCount { recordProgress(at: node.clock) }
    if node.clock >= progressAt {
      progressAt = .never
      node.emit(.message(.progress))
    }
    outgoing.table.advance(to: node.clock) { $0.advance(&courier, &node) }
    incoming.advance(to: node.clock) { $0.advance(&courier, &node) }
    while let waiter = courier.paths.nextWaiter(at: node.clock) {
      outgoing.table.update(waiter.channel) { $0.resume(waiter.destination, &courier, &node) }
      guard let member = waiter.destination.member else { continue }
      incoming.update(waiter.channel) { $0.resume(member, &courier, &node) }
    }
    schedule()
  }

  mutating func runRound(isLossy: Bool, _ node: inout LocalNode) {
    dormant.expire(&node)
    calls.releaseSpareCapacity()
    guard openCount > 0 else { return }
    courier.isLossy = isLossy
    outgoing.expire(&node)
    recordProgress(at: node.clock)
    courier.closeStreams(idleFor: openCount > 0 ? node.responseTimeout : .zero, &node)
    var budget = IncomingChannel.Budget()
    incoming.sweep { channel in
      channel.updateStandIn(budget: &budget, courier, &node)
      return channel.expire(into: &dormant, &node)
    }
    schedule()
  }

  /// Handles a new member, or a change of a member's status.
  mutating func membersDidChange(at now: Instant) {
    joinedAt = min(joinedAt, now)
    calls.membersDidChange(at: now)
    recordProgress(at: now)
    nextDue = min(nextDue, calls.dueAt, progressAt)
  }

  /// Handles the end of the node's search, or of its first contact if that `isComplete`.
  mutating func handleJoin(isComplete: Bool, _ node: inout LocalNode) {
    for id in outgoing.table.ids where isComplete {
      outgoing.table.update(id) { $0.setJoining(false, &node) }
    }
    schedule()
    if exchange(&isProgressAwaited, with: false) { node.emit(.message(.progress)) }
  }

  mutating func forget(_ key: MemberKey) { courier.forget(key) }
}
