/// A channel of this node: it sends new messages as fast as the members take them, and keeps them.
struct OutgoingChannel: Sendable, ScheduledChannel {
  /// The member that it leads to; nil for all.
  let target: MemberKey?
  private(set) var channel: Channel
  private var transmitter = Transmitter()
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

  init(_ header: ChannelHeader, to target: MemberKey?) {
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
    if transmitter.sent < channel.log.end.offset, sendAt == .never { sendAt = node.clock }
  }

  private mutating func send(_ courier: inout Courier, _ node: inout LocalNode) {
    sendAt = .never
    let end = channel.log.end.offset
    var windowEnd: UInt64?
    while transmitter.sent < end {
      guard turnAt.since(node.clock) <= Courier.slack, Courier.hasRoom(&node) else {
        return sendAt = max(turnAt, node.clock.advanced(by: Courier.slack))
      }
      let rest = transmitter.sent..<end
      let peer = target.map { Self.way(to: $0, for: rest.count, &courier, &node) }
      let packetSize = node.configuration.maximumPacketSize
      let size = Courier.recordSize(on: peer?.route ?? .direct, packetSize: packetSize)
      guard node.clock >= gatherUntil || rest.count + channel.header.segmentOverhead >= size else {
        return sendAt = gatherUntil
      }
      windowEnd = windowEnd ?? self.windowEnd(&node)
      guard rest.lowerBound < windowEnd ?? 0 else { return }
      let (segment, reached) = channel.segment(of: rest, size: size)
      if let peer {
        courier.send(segment, to: peer, &node)
      } else {
        courier.spread(segment, &node)
        if reached == end { gatherUntil = node.clock.advanced(by: Self.gatherTime) }
      }
      transmitter.noteSent(upTo: reached, at: node.clock)
      turnAt = courier.busyUntil
    }
  }

  /// Much goes over a stream, as soon as one is open.
  private static func way(
    to key: MemberKey,
    for size: Int,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Courier.Peer {
    var peer = courier.peer(key)
    if case .relay = peer.route { return peer }
    if size > node.configuration.messages.window { courier.openStream(to: key, &node) }
    let wantsStream = peer.route == .stream || size > node.configuration.maximumPacketSize
    peer.route = wantsStream && Courier.hasStream(to: key, &node) ? .stream : .direct
    return peer
  }

  /// How far it may send; a member that stalls or is far behind doesn't hold back the others.
  private func windowEnd(_ node: inout LocalNode) -> UInt64 {
    let (window, now) = (UInt64(node.configuration.messages.window), node.clock)
    let lagLimit = window + UInt64(node.configuration.maximumPacketSize)
    let offset = transmitter.acknowledged {
      target != nil
        || $0.stall(at: now) < 10 * transmitter.pause
          && transmitter.sent <= ($0.offset ?? 0) + lagLimit
    }
    return offset + window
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
  func isDelivered(_ node: inout LocalNode) -> Bool { needed(&node) == channel.log.end.offset }

  /// Drops messages that all live members have while `isNeeded` says so.
  mutating func makeRoom(_ node: inout LocalNode, while isNeeded: (MessageLog) -> Bool) {
    guard isNeeded(channel.log) else { return }
    followMembers(&node)
    let offset = needed(&node)
    while isNeeded(channel.log), channel.log.dropFirst(upTo: offset) {}
  }

  /// Drops what has been kept for long enough; says whether the channel itself is still of use.
  mutating func expire(_ node: inout LocalNode) -> Bool {
    if let target {
      guard channel.log.count > 0 else { return node.clock.since(activeAt) < Self.idleLimit }
      return node.members.isLive(target) && activeAt >= node.retentionStart
    }
    followMembers(&node)
    if channel.log.count > 0 { channel.log.drop(upTo: needed(&node), until: node.retentionStart) }
    return true
  }

  /// The lowest offset that a live member still needs.
  ///
  /// One that has never answered a broadcast may run a release without messages.
  private func needed(_ node: inout LocalNode) -> UInt64 {
    let retention = node.configuration.messages.retention.wholeNanoseconds
    let (trial, now) = (min(retention, 5_000_000_000), node.clock)
    return transmitter.acknowledged {
      target != nil || $0.stall(at: now) < ($0.offset == nil ? trial : retention)
    }
  }
}

extension LocalNode {
  /// Messages from before this time need not be kept.
  var retentionStart: Instant {
    Instant(nanoseconds: clock.since(Instant.zero + configuration.messages.retention))
  }
}
