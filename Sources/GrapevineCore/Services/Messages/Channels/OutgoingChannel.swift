/// The sending end of a channel, which applies flow control, congestion control and the rate limit.
///
/// A segment goes out only when all three limits allow it. The channel retains its messages for
/// repairs.
struct OutgoingChannel: Sendable, ScheduledChannel {
  let target: Destination
  private(set) var channel: Channel
  private var transmitter: Transmitter
  private var backpressure: Backpressure = Backpressure()
  private var sendAt = Instant.never
  /// The time at which the rate limit lets this channel send again.
  private var rateLimitedUntil = Instant.zero
  /// When the last segment left that had all waiting broadcasts.
  private var drainedAt: Instant?
  /// The time until which a partly filled packet waits for more messages.
  private var coalesceUntil = Instant.zero
  private var chain: Chain = Chain()
  /// When the last call of several packets was added.
  private var largeCallAt: Instant?
  /// The time until which another message belongs to the same burst.
  private var burstEndsAt: Instant = .zero
  /// When the channel last became non-empty, or its target last acknowledged new bytes.
  private(set) var lastActiveAt = Instant.zero

  private static var coalescingDelay: TimeAmount { .milliseconds(5) }
  /// The longest time between two messages of a burst; it is shorter than a round trip.
  private static var burstGap: TimeAmount { .nanoseconds(40_000) }
  /// The size from which a call costs much less on a stream than in packets.
  private static var largeCallSize: Int { 8_192 }
  /// How long an empty unicast channel is kept.
  ///
  /// Reusing a channel is cheaper than creating one, because the receiver has to remember every
  /// channel.
  private static var idleLimit: TimeAmount { .seconds(300) }

  init(_ header: ChannelHeader, to target: Destination, _ courier: borrowing Courier) {
    transmitter = Transmitter(courier)
    channel = Channel(header: header)
    self.target = target
  }

  var size: Int { channel.size }
  private var unsentSize: Int {
    Int(channel.log.end.offset - transmitter.sent) + channel.calls.length
  }
  var dueAt: Instant { min(sendAt, transmitter.dueAt) }
}

// MARK: Sending

extension OutgoingChannel {
  /// Adds a message; a broadcast has no term.
  mutating func append(
    _ bytes: [UInt8],
    _ term: CallQueue.Term?,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    refreshRecipients(&node)
    if channel.messageCount == 0 { lastActiveAt = node.clock }
    if let term {
      channel.calls.append(bytes, term, now: node.clock)
      if bytes.count > Self.largeCallSize { prepareStream(&courier, &node) }
    } else {
      channel.log.append(bytes, at: node.clock)
      if bytes.count > node.configuration.messages.window {
        transmitter.largeEnd = channel.log.end.offset
      }
      let pause = chain.addStep(pause: Self.coalescingDelay, since: drainedAt, node)
      coalesceUntil = min(coalesceUntil, drainedAt?.advanced(by: pause) ?? .zero)
    }
    let isBurst = node.clock < exchange(&burstEndsAt, with: node.clock.advanced(by: Self.burstGap))
    if node.clock < courier.batch.endsAt, target != .everyone {
      if courier.batch.endsAt < sendAt { courier.batch.channels.append(channel.header.id) }
      sendAt = min(sendAt, courier.batch.endsAt)
    } else if isBurst, target != .everyone {
      // Wait for the driver's next turn, so that the messages until then share packets.
      sendAt = min(sendAt, node.clock)
    } else {
      send(&courier, &node)
    }
  }

  /// Opens a stream if large calls follow each other, because a single one isn't worth a handshake.
  private mutating func prepareStream(_ courier: inout Courier, _ node: inout LocalNode) {
    guard let previous = exchange(&largeCallAt, with: node.clock), let member = target.member,
      node.clock.since(previous) < Courier.streamLinger, courier.peer(member).route == .direct
    else { return }
    courier.openStream(to: member, &node)
  }

  /// Returns nil if a broadcast needn't wait for receivers, and otherwise when to check again.
  mutating func checkReceivers(own: Unread, _ courier: inout Courier, _ node: inout LocalNode)
    -> Instant?
  {
    backpressure.check(channel, own: own, &transmitter, &courier, &node)
  }

  /// Records whether this node's first contact runs; the members that it brings get all messages.
  mutating func setJoining(_ isJoining: Bool, _ node: inout LocalNode) {
    refreshRecipients(&node)
    transmitter.isJoining = isJoining
  }

  mutating func withdraw(_ call: CallID) { channel.calls.withdraw(call) }

  mutating func advance(_ courier: inout Courier, _ node: inout LocalNode) {
    refreshRecipients(&node)
    transmitter.advance(channel, &courier, &node)
    send(&courier, &node)
  }

  mutating func handle(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    if case .poll(let header, let clock, _, let end) = record {
      // Only a sender polls, so the peer is resending this node's own messages, as a stand-in for
      // its previous generation. Acknowledge everything, so that the peer stops.
      return courier.send(.receipt(header.id, clock: clock, offset: end, gaps: []), to: peer, &node)
    }
    if case .receipt(_, _, let offset, let ranges) = record, target == .everyone {
      backpressure.record(Unread(in: ranges), at: offset, from: peer.key)
    }
    let previousOffset = transmitter.recipients.first?.offset
    transmitter.handle(record, from: peer, channel, &courier, &node)
    if target != .everyone, let offset = transmitter.recipients.first?.offset,
      offset > previousOffset ?? 0
    {
      channel.log.drop(upTo: offset)
      channel.calls.trim(to: channel.log, now: node.clock)
      lastActiveAt = node.clock
    }
    // The window may have advanced. Defer the send, so that a batch of receipts needs only one scan
    // of the recipients.
    if unsentSize > 0 { sendAt = min(sendAt, node.clock) }
  }

  /// Resumes sending after waiting for capacity on the path to `destination`.
  mutating func resume(
    _ destination: Destination,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    refreshRecipients(&node)
    if case .member(let key) = destination { transmitter.resume(key, channel, &courier, &node) }
    if destination == target { send(&courier, &node) }
  }

  mutating func send(_ courier: inout Courier, _ node: inout LocalNode) {
    sendAt = .never
    var audience: Audience?
    while unsentSize > 0 {
      guard rateLimitedUntil.since(node.clock) <= Courier.rateLimitSlack,
        Courier.hasPacketCapacity(&node)
      else {
        return sendAt = max(rateLimitedUntil, node.clock.advanced(by: Courier.rateLimitSlack))
      }
      if case .member(let member) = target {
        guard sendSegment(to: member, &courier, &node) else { return }
      } else {
        audience = audience ?? transmitter.audience(&node)
        guard let audience, broadcastSegment(to: audience, &courier, &node) else { return }
      }
      rateLimitedUntil = courier.busyUntil
    }
  }

  /// Sends the next segment to the channel's target, or returns false if it has to wait.
  private mutating func sendSegment(
    to key: MemberKey,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Bool {
    let peer = courier.chooseRoute(to: key, for: unsentSize, &node)
    let count = peer.route == .stream ? Reassembly.windowCount : 1
    let window = UInt64(count * node.configuration.messages.window)
    // A message that has begun on a stream can't be skipped, so only TCP needs to hold it back.
    guard
      peer.route == .stream && transmitter.sent < channel.log.end.offset
        || transmitter.sent < transmitter.acknowledged(by: { _ in true }) + window
    else { return false }
    guard courier.admit(channel.header.id, to: peer, &node) else {
      if peer.route == .stream { sendAt = node.clock.advanced(by: courier.paths.pollInterval) }
      return false
    }
    let size = courier.maximumRecordSize(to: peer, packetSize: node.configuration.maximumPacketSize)
    channel.calls.fill(&channel.log, upTo: transmitter.sent + UInt64(size), now: node.clock)
    let unsent = transmitter.sent..<channel.log.end.offset
    guard !unsent.isEmpty else { return false }
    let end = courier.send(unsent, of: channel, size: size, to: peer, &node)
    transmitter.recordSent(upTo: end, at: node.clock)
    if peer.route == .stream {
      transmitter.recordStreamed()
    } else if courier.paths.needsPoll(to: key) {
      transmitter.pollNow(key, channel, &courier, &node)
    }
    return true
  }

  /// Sends the next segment along the push trees, or returns false if it has to wait.
  private mutating func broadcastSegment(
    to audience: Audience,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Bool {
    let unsent = transmitter.sent..<channel.log.end.offset
    let size = node.configuration.maximumPacketSize - ChannelSection.overhead
    guard node.clock >= coalesceUntil || unsent.count + channel.header.segmentOverhead >= size
    else {
      sendAt = coalesceUntil
      return false
    }
    guard unsent.lowerBound < audience.acknowledged + audience.window else { return false }
    guard !audience.indices.isEmpty || courier.paths[.everyone].window.hasCapacity else {
      // No reply will open the window, so skip the send. Repairs will serve any member that
      // appears.
      transmitter.recordSent(upTo: unsent.upperBound, at: node.clock)
      return true
    }
    guard courier.paths.admit(channel.header.id, to: .everyone, at: node.clock) else {
      return false
    }
    let (segment, end) = channel.segment(of: unsent, size: size, now: node.clock)
    let isFirst = unsent.lowerBound == 0
    let pollTargets = courier.broadcast(segment, to: audience, isFirst: isFirst, &node)
    transmitter.recordSent(upTo: end, at: node.clock)
    if end == unsent.upperBound {
      (drainedAt, coalesceUntil) = (node.clock, node.clock.advanced(by: Self.coalescingDelay))
    }
    for key in pollTargets { transmitter.pollNow(key, channel, &courier, &node) }
    return true
  }

  private mutating func refreshRecipients(_ node: inout LocalNode) {
    guard transmitter.isOutdated(&node) else { return }
    if channel.header.sender != node.id {
      // Reset the recipients, so that each is polled again and learns of the new generation.
      channel.header.sender = node.id
      transmitter.setRecipients([], &node)
    }
    if case .member(let member) = target { return transmitter.setRecipients([member], &node) }
    var keys: [MemberKey] = []
    node.members.forEachKey(at: 0..<node.members.count) { keys.append($0) }
    transmitter.setRecipients(keys.filter { $0 != node.key }, &node)
  }
}

// MARK: Retention

extension OutgoingChannel {
  /// Returns whether the live members have acknowledged every message, or are abandoned.
  mutating func isDelivered(_ node: inout LocalNode) -> Bool {
    if let member = target.member, !node.members.isLive(member) { return true }
    refreshRecipients(&node)
    let end = channel.log.end.offset
    return unsentSize == 0 && !transmitter.isJoining
      && !transmitter.recipients.contains { $0.lacks(end) && isAwaited($0, &node) }
  }

  /// Polls the members that lack messages now, instead of in the next round.
  mutating func requestReceipts(_ courier: inout Courier, _ node: inout LocalNode) {
    coalesceUntil = .zero
    advance(&courier, &node)
    transmitter.pollAll(channel, &courier, &node)
  }

  /// Whether the channel has a broadcast that no member has acknowledged.
  var isUnheard: Bool { target == .everyone && transmitter.delivered < channel.log.end.offset }

  /// Returns whether no member, even one that is down, can still need this broadcast channel.
  ///
  /// A member that has just joined may be unknown for a moment.
  func isSettled(_ node: borrowing LocalNode) -> Bool {
    guard target == .everyone, channel.log.count > 0 else { return target == .everyone }
    return node.clock.since(burstEndsAt) >= 2 * node.interval && !isUnheard
      && transmitter.recipients.allSatisfy { $0.offset == channel.log.end.offset }
  }

  /// Returns the live members that lack messages.
  func laggards(_ node: inout LocalNode) -> [MemberID] {
    transmitter.recipients.filter { $0.lacks(channel.log.end.offset) }.compactMap { recipient in
      node.members.slot(of: recipient.key).map { node.members.id(inSlot: $0) }
    }
  }

  /// Drops the oldest messages for as long as `isNeeded` returns true.
  ///
  /// A message is dropped only if every live member has acknowledged it. Very slow members don't
  /// count.
  mutating func evictMessages(_ node: inout LocalNode, while isNeeded: (Channel) -> Bool) {
    guard isNeeded(channel) else { return }
    channel.calls.trim(to: channel.log, now: node.clock)
    refreshRecipients(&node)
    let offset = transmitter.acknowledged { isAwaited($0, &node) }
    while isNeeded(channel), channel.log.dropFirst(upTo: offset) {}
    guard target == .everyone, isNeeded(channel),
      !transmitter.audience(&node).indices.isEmpty
    else { return }
    let overrun = transmitter.overrunRecipients(at: node.clock)
    let keepFrom = transmitter.acknowledged { !overrun.contains($0.key) && isAwaited($0, &node) }
    while isNeeded(channel), channel.log.dropFirst(upTo: keepFrom) {}
  }

  /// Drops expired messages, and returns whether the channel itself should be kept.
  mutating func expire(_ node: inout LocalNode) -> Bool {
    if case .member(let member) = target {
      channel.calls.trim(to: channel.log, now: node.clock)
      guard channel.messageCount > 0 else { return node.clock.since(lastActiveAt) < Self.idleLimit }
      guard let slot = node.members.slot(of: member), lastActiveAt >= node.retentionStart else {
        return false
      }
      refreshRecipients(&node)
      // A member that is down may only be cut off, and still wait for its answers.
      return node.members.isLive(slot)
        || node.members.isDown(slot) && node.clock < channel.calls.respondsUntil
    }
    refreshRecipients(&node)
    guard channel.log.count > 0 else { return true }
    let offset = transmitter.acknowledged { isAwaited($0, &node) }
    channel.log.drop(upTo: offset, until: node.retentionStart)
    return true
  }

  /// Returns whether messages must be retained for a live recipient.
  private func isAwaited(_ recipient: Recipient, _ node: inout LocalNode) -> Bool {
    let retention = TimeAmount(node.configuration.messages.retention)
    return target != .everyone || recipient.stallDuration(at: node.clock) < retention
  }
}

extension LocalNode {
  /// The start of the retention period, before which messages may be dropped.
  var retentionStart: Instant {
    clock - TimeAmount(configuration.messages.retention)
  }
}
