/// A channel of this node: it sends new messages as fast as the members take them, and keeps them.
struct OutgoingChannel: Sendable, ScheduledChannel {
  /// The member that it leads to; nil for all.
  let target: MemberKey?
  private(set) var channel: Channel
  private var transmitter: Transmitter
  private var sendAt = Instant.never
  /// When it is this channel's turn again under the rate limit.
  private var turnAt = Instant.zero
  /// Until when messages that don't fill a packet wait for more.
  private var gatherUntil = Instant.zero
  /// When it last got a message while it was empty, or its target last made progress.
  private(set) var activeAt = Instant.zero

  private static var gatherTime: UInt64 { 5_000_000 }
  /// An empty channel to one member stays for so long, as that has to remember each new one.
  private static var idleLimit: UInt64 { 300_000_000_000 }

  init(_ header: ChannelHeader, to target: MemberKey?, _ courier: borrowing Courier) {
    transmitter = Transmitter(courier)
    channel = Channel(header: header)
    self.target = target
  }

  var size: Int { channel.log.size }
  var dueAt: Instant { min(sendAt, transmitter.dueAt) }
}

// MARK: Sending

extension OutgoingChannel {
  mutating func append(_ bytes: [UInt8], _ courier: inout Courier, _ node: inout LocalNode) {
    followMembers(&node)
    if channel.log.count == 0 { activeAt = node.clock }
    channel.log.append(bytes, at: node.clock)
    send(&courier, &node)
  }

  mutating func advance(_ courier: inout Courier, _ node: inout LocalNode) {
    followMembers(&node)
    transmitter.advance(channel, &courier, &node)
    send(&courier, &node)
  }

  mutating func take(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    if case .poll(let header, let clock, _, let end) = record {
      // The peer stands in for an earlier generation of this process.
      return courier.send(.receipt(header.id, clock: clock, offset: end, gaps: []), to: peer, &node)
    }
    let before = transmitter.recipients.first?.offset
    transmitter.take(record, from: peer, channel, &courier, &node)
    if target != nil, let offset = transmitter.recipients.first?.offset, offset > before ?? 0 {
      channel.log.drop(upTo: offset)
      activeAt = node.clock
    }
    // The window may have moved: one look at all recipients serves a batch of receipts.
    if transmitter.sent < channel.log.end.offset { sendAt = min(sendAt, node.clock) }
  }

  /// Goes on after a wait for room on the way to a member, or to all.
  mutating func resume(_ key: MemberKey?, _ courier: inout Courier, _ node: inout LocalNode) {
    followMembers(&node)
    if let key { transmitter.resume(key, channel, &courier, &node) }
    if key == target { send(&courier, &node) }
  }

  private mutating func send(_ courier: inout Courier, _ node: inout LocalNode) {
    sendAt = .never
    var audience: Audience?
    while transmitter.sent < channel.log.end.offset {
      guard turnAt.since(node.clock) <= Courier.slack, Courier.hasRoom(&node) else {
        return sendAt = max(turnAt, node.clock.advanced(by: Courier.slack))
      }
      if let target {
        guard sendSegment(to: target, &courier, &node) else { return }
      } else {
        audience = audience ?? transmitter.audience(&node)
        guard let audience, spreadSegment(to: audience, &courier, &node) else { return }
      }
      turnAt = courier.busyUntil
    }
  }

  /// Sends the next segment to the channel's member; false if it has to wait.
  private mutating func sendSegment(
    to key: MemberKey,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Bool {
    let rest = transmitter.sent..<channel.log.end.offset
    let peer = courier.way(to: key, for: rest.count, &node)
    // A receiver keeps four windows of segments that come before a lost packet is repaired.
    let window = node.configuration.messages.window * (peer.route == .stream ? 4 : 1)
    guard rest.lowerBound < transmitter.acknowledged(by: { _ in true }) + UInt64(window) else {
      return false
    }
    guard courier.admit(channel.header.id, to: peer, &node) else {
      if peer.route == .stream { sendAt = node.clock.advanced(by: courier.paths.pause) }
      return false
    }
    let size = courier.recordSize(to: peer, packetSize: node.configuration.maximumPacketSize)
    let (segment, end) = channel.segment(of: rest, size: size)
    courier.send(segment, to: peer, &node)
    transmitter.noteSent(upTo: end, at: node.clock)
    if peer.route == .stream {
      transmitter.recordStreamed()
    } else if courier.paths.needsPoll(to: key) {
      transmitter.probe(key, channel, &courier, &node)
    }
    return true
  }

  /// Sends the next segment along the trees; false if it has to wait.
  private mutating func spreadSegment(
    to audience: Audience,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Bool {
    let rest = transmitter.sent..<channel.log.end.offset
    let size = node.configuration.maximumPacketSize - ChannelSection.overhead
    guard node.clock >= gatherUntil || rest.count + channel.header.segmentOverhead >= size else {
      sendAt = gatherUntil
      return false
    }
    guard rest.lowerBound < audience.acknowledged + UInt64(node.configuration.messages.window)
    else { return false }
    guard !audience.indices.isEmpty || courier.paths[nil].window.hasRoom else {
      // No answer will open the window, and repairs serve whoever turns up.
      transmitter.noteSent(upTo: rest.upperBound, at: node.clock)
      return true
    }
    guard courier.paths.admit(channel.header.id, to: nil, at: node.clock) else { return false }
    let (segment, end) = channel.segment(of: rest, size: size)
    let witnesses = courier.spread(segment, to: audience, &node)
    transmitter.noteSent(upTo: end, at: node.clock)
    if end == rest.upperBound { gatherUntil = node.clock.advanced(by: Self.gatherTime) }
    for key in witnesses { transmitter.probe(key, channel, &courier, &node) }
    return true
  }

  private mutating func followMembers(_ node: inout LocalNode) {
    guard transmitter.isOutdated(&node) else { return }
    if channel.header.sender != node.id {
      // All are polled anew, and so learn that the channel goes on under a later generation.
      channel.header.sender = node.id
      transmitter.serve([], &node)
    }
    if let target { return transmitter.serve([target], &node) }
    var keys: [MemberKey] = []
    node.members.forEachKey(at: 0..<node.members.count) { keys.append($0) }
    transmitter.serve(keys.filter { $0 != node.key }, &node)
  }
}

// MARK: Keeping

extension OutgoingChannel {
  /// Says whether the live members have acknowledged everything.
  func isDelivered(_ node: inout LocalNode) -> Bool {
    let end = channel.log.end.offset
    return transmitter.sent == end
      && !transmitter.recipients.contains { $0.lacks(end) && isAwaited($0, &node) }
  }

  /// Drops messages while `isNeeded` says so: those that only very slow members still lack.
  mutating func makeRoom(_ node: inout LocalNode, while isNeeded: (MessageLog) -> Bool) {
    guard isNeeded(channel.log) else { return }
    followMembers(&node)
    let offset = transmitter.acknowledged { isAwaited($0, &node) }
    while isNeeded(channel.log), channel.log.dropFirst(upTo: offset) {}
    guard target == nil, isNeeded(channel.log), !transmitter.audience(&node).indices.isEmpty else {
      return
    }
    let overrun = transmitter.overrun(at: node.clock)
    let kept = transmitter.acknowledged { !overrun.contains($0.key) && isAwaited($0, &node) }
    while isNeeded(channel.log), channel.log.dropFirst(upTo: kept) {}
  }

  /// Drops what has been kept for long enough; says whether the channel itself is still of use.
  mutating func expire(_ node: inout LocalNode) -> Bool {
    if let target {
      guard channel.log.count > 0 else { return node.clock.since(activeAt) < Self.idleLimit }
      return node.members.isLive(target) && activeAt >= node.retentionStart
    }
    followMembers(&node)
    guard channel.log.count > 0 else { return true }
    let offset = transmitter.acknowledged { isAwaited($0, &node) }
    channel.log.drop(upTo: offset, until: node.retentionStart)
    return true
  }

  /// Says whether messages are kept for a live member.
  ///
  /// One that has never answered a broadcast may run a release without messages.
  private func isAwaited(_ recipient: Recipient, _ node: inout LocalNode) -> Bool {
    let retention = node.configuration.messages.retention.wholeNanoseconds
    let limit = recipient.offset == nil ? min(retention, 5_000_000_000) : retention
    return target != nil || recipient.stall(at: node.clock) < limit
  }
}

extension LocalNode {
  /// Messages from before this time need not be kept.
  var retentionStart: Instant {
    Instant(nanoseconds: clock.since(Instant.zero + configuration.messages.retention))
  }
}
