/// The receiving end of a channel, which delivers messages once and in order, and counts the
/// messages that it missed.
///
/// If the sender of a broadcast channel is gone, this node acts as a stand-in and retransmits the
/// latest messages. A message that reached one member then reaches all members.
struct IncomingChannel: Sendable, ScheduledChannel {
  /// The messages that a record completed, and the number of messages that were missed before them.
  struct Output {
    var missed: UInt64 = 0
    var messages: [(bytes: [UInt8], preamble: [UInt8], startedAt: Instant)] = []
  }

  private(set) var channel: Channel
  private var sender: MemberKey
  private var reassembly = Reassembly()
  /// The preamble of the call that is about to arrive, or no bytes.
  private var preamble: [UInt8] = []
  /// Whether this node knows its starting position in the channel.
  private var hasStarted: Bool
  /// Whether the channel has delivered or missed a message; only then can this node be a stand-in.
  private var hasDelivered = false
  private var standIn: Transmitter?
  /// The number of immediate successors on the key circle to which the stand-in retransmits.
  private var successorCount = 0
  /// The node's running time since the channel last made progress.
  private var idleTime = TimeAmount.zero
  private var receipts = ReceiptPacing()

  /// How long an idle channel stays open.
  ///
  /// This is twice the maximum retention, so no duplicate of a message can arrive later.
  private static var idleLifetime: TimeAmount { .seconds(600) }

  /// Opens a channel, or reopens a dormant channel at its bookmark.
  init(_ header: ChannelHeader, at bookmark: DormantChannels.Bookmark?) {
    channel = Channel(header: header)
    sender = MemberKey(header.sender)
    hasStarted = !header.isBroadcast
    guard let bookmark else { return }
    channel.header.sender = MemberID(name: header.sender.name, generation: bookmark.generation)
    (sender, hasDelivered) = (bookmark.sender, bookmark.hasDelivered)
    if header.isBroadcast { idleTime = Self.idleLifetime }
    skip(to: bookmark.position, at: bookmark.reachedAt)
  }

  var size: Int { channel.log.size + reassembly.size + preamble.count }
  var dueAt: Instant { standIn?.dueAt ?? .never }
}

// MARK: Receiving

extension IncomingChannel {
  /// Handles a record from the sender, a stand-in or a recipient.
  ///
  /// Without spare capacity, the channel buffers no new data except the rest of an incomplete
  /// message.
  mutating func handle(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    joinedAt: Instant,
    hasCapacity: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Output {
    if let id = record.header?.sender, id.generation > channel.header.sender.generation {
      (channel.header.sender, sender) = (id, MemberKey(id))
    }
    let (id, previousOffset, sizeBefore) = (channel.header.id, reassembly.offset, size)
    var output = Output()
    switch record {
    case .segment(_, let offset, let bytes):
      hasStarted = hasStarted || offset == 0
      let limit = Reassembly.windowCount * node.configuration.messages.window
      reassembly.add(bytes, at: offset, limit: limit, now: node.clock)
    case .poll(_, let clock, _, _) where !hasStarted:
      // Convert the join time to the sender's clock. The poll's latency and a clock drift of up to
      // 0.1% can only make the result earlier.
      let age = node.clock.since(joinedAt)
      let since = clock - (age + age / 1_000)
      courier.send(.startRequest(id, since: since), to: peer, &node)
      return output
    case .poll(_, let clock, let first, _):
      guard first.offset > reassembly.offset, first.count > channel.log.end.count else { break }
      guard trustsLossReport(peer.key, &node) else {
        // Reply anyway: silence would close the peer's congestion window for all its channels.
        courier.send(.receipt(id, clock: clock, offset: previousOffset, gaps: []), to: peer, &node)
        return output
      }
      output.missed = first.count - channel.log.end.count
      skip(to: first, at: node.clock)
    case .start(_, let position, let missed):
      guard !hasStarted, missed == 0 || trustsLossReport(peer.key, &node) else { return output }
      output.missed = missed
      skip(to: position, at: missed > 0 ? node.clock : joinedAt)
    case .receipt, .startRequest:
      standIn?.handle(record, from: peer, channel, &courier, &node)
      return output
    }
    assemble(into: &output, &node)
    if !hasCapacity { shrink(to: sizeBefore) }
    if reassembly.offset > previousOffset { idleTime = .zero }
    acknowledge(record, from: peer, since: previousOffset, &courier, &node)
    return output
  }

  /// Returns whether to trust a peer's report that messages are no longer available.
  ///
  /// A stand-in retains fewer messages than the sender. Its report is therefore ignored while the
  /// sender may still return within the retention period.
  private func trustsLossReport(_ key: MemberKey, _ node: inout LocalNode) -> Bool {
    guard key != sender else { return true }
    guard let slot = node.members.slot(of: sender) else {
      // Without a tombstone, this node may not have heard of the sender yet.
      return node.tombstones.find(sender) != nil
        || idleTime >= TimeAmount(node.configuration.messages.retention)
    }
    guard node.members.isDown(slot) else { return !node.members.isLive(slot) }
    return node.members[slot].departedAt <= PastInstant(node.retentionStart)
  }

  private mutating func skip(to position: ChannelPosition, at time: Instant) {
    hasStarted = true
    channel.log.skip(to: position, at: time)
    reassembly.reset(to: position.offset)
  }

  private mutating func assemble(into output: inout Output, _ node: inout LocalNode) {
    let isBroadcast = channel.header.isBroadcast
    let limit = ClusterMessage.payloadSizeLimit + (isBroadcast ? 0 : CallMessage.headerSize)
    do {
      while let message = try reassembly.next(limit: limit) {
        channel.log.append(message, at: node.clock)
        if !isBroadcast, CallMessage.isPreamble(message) {
          preamble = message
        } else {
          output.messages.append((message, exchange(&preamble, with: []), reassembly.startedAt))
        }
      }
    } catch {
      node.metrics.drops[error.reason] += 1
      shrink(to: 0)
    }
    guard output.missed > 0 || !output.messages.isEmpty || !preamble.isEmpty else { return }
    hasDelivered = true
    // A stand-in needs little more than the largest distance between members that keep up.
    let windowCount = isBroadcast ? Reassembly.windowCount + 1 : 0
    let retainedSize = UInt64(windowCount * node.configuration.messages.window)
    let end = channel.log.end.offset
    channel.log.drop(upTo: end - min(end, retainedSize))
    standIn?.recordSent(upTo: end, at: node.clock)
  }

  private mutating func acknowledge(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    since previousOffset: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let (id, offset) = (channel.header.id, reassembly.offset)
    var peer = peer
    switch record {
    case .poll(_, let clock, _, let end):
      let gaps = addingUnread(to: reassembly.gaps(before: end), courier, now: node.clock)
      return courier.send(.receipt(id, clock: clock, offset: offset, gaps: gaps), to: peer, &node)
    case .segment:
      let isComplete = channel.header.isBroadcast && offset == channel.log.end.offset
      guard
        receipts.isDue(
          after: previousOffset..<max(previousOffset, offset),
          endsBroadcast: isComplete,
          &node
        )
      else { return }
      if channel.header.isBroadcast, peer.route != .stream { peer.route = .direct }
    case .start, .receipt, .startRequest: break
    }
    let ranges = addingUnread(to: [], courier, now: node.clock)
    courier.send(.receipt(id, clock: .zero, offset: offset, gaps: ranges), to: peer, &node)
  }

  private func addingUnread(to gaps: [Range<UInt64>], _ courier: borrowing Courier, now: Instant)
    -> [Range<UInt64>]
  {
    guard channel.header.isBroadcast, let unread = courier.unread?(channel.header.topic, now),
      unread.isNotable, gaps.last?.upperBound ?? reassembly.offset <= unread.range.lowerBound
    else { return gaps }
    return gaps.prefix(ChannelRecord.gapLimit - 1) + [unread.range]
  }
}

// MARK: Retention

extension IncomingChannel {
  /// Drops the copies of delivered messages, and any segments that arrived out of order.
  mutating func dropOptionalData() {
    channel.log.drop()
    reassembly.dropSegments()
    preamble = []
  }

  private mutating func shrink(to limit: Int) {
    dropOptionalData()
    if size > limit { reassembly.reset(to: channel.log.end.offset) }
  }

  /// Drops expired data, and returns whether the channel stays open.
  ///
  /// An idle broadcast channel leaves its position in `dormant`.
  mutating func expire(into dormant: inout DormantChannels, _ node: inout LocalNode) -> Bool {
    idleTime += min(node.interval, .seconds(1))
    channel.log.drop(until: node.retentionStart)
    // Wait at least for the stream timeout, since the rest of an incomplete message may be stuck in
    // a stalled stream.
    let limit = max(node.configuration.messages.retention, node.configuration.streamTimeout)
    if size > 0, idleTime > TimeAmount(limit) { shrink(to: 0) }
    guard idleTime >= Self.idleLifetime else { return true }
    if channel.header.isBroadcast { close(into: &dormant, node) }
    return false
  }

  /// Whether the channel may make room for another, because no message is under way.
  var isIdle: Bool { idleTime >= .seconds(1) && reassembly.size == 0 && preamble.isEmpty }

  /// Leaves the channel's position in `dormant`.
  func close(into dormant: inout DormantChannels, _ node: borrowing LocalNode) {
    guard hasStarted, node.remembers(sender) else { return }
    let bookmark = DormantChannels.Bookmark(
      sender: sender,
      generation: channel.header.sender.generation,
      position: channel.log.end,
      reachedAt: channel.log.lastDroppedTime,
      hasDelivered: hasDelivered
    )
    dormant.insert(bookmark, as: channel.header.id, limit: node.configuration.messages.channelLimit)
  }
}

// MARK: Stand-in for a lost sender

extension IncomingChannel {
  /// Limits how many channels choose recipients per round, to avoid a burst after a mass failure.
  struct Budget {
    /// The classes of channels, each with a budget of its own.
    ///
    /// Otherwise the channels of long-gone senders would use up the budget during churn.
    fileprivate enum Urgency: Int {
      case newWithMessages, withMessages, empty
    }

    private var counts = [8, 4, 4]

    /// Consumes one unit of the budget, or returns false if the budget is exhausted.
    fileprivate mutating func consume(_ urgency: Urgency) -> Bool {
      counts[urgency.rawValue] -= 1
      return counts[urgency.rawValue] >= 0
    }
  }

  /// Starts, updates or stops the stand-in, depending on whether the sender is live.
  ///
  /// Choosing recipients consumes one unit of `budget`.
  mutating func updateStandIn(
    budget: inout Budget,
    _ courier: borrowing Courier,
    _ node: inout LocalNode
  ) {
    guard channel.header.isBroadcast, hasDelivered, idleTime < Self.idleLifetime,
      !node.members.isLive(sender)
    else { return standIn = nil }
    // Members that joined late or are silent relay nothing, so serve more successors.
    let silentCount = standIn?.recipients.count {
      $0.offset == nil && $0.stallDuration(at: node.clock) > node.responseTimeout
    }
    let wantedCount = min(8 + (silentCount ?? 0) + (standIn?.lateJoinerCount ?? 0), 128)
    guard wantedCount > successorCount || standIn?.isOutdated(&node) ?? true,
      budget.consume(size == 0 ? .empty : standIn == nil ? .newWithMessages : .withMessages)
    else { return }
    successorCount = wantedCount
    if standIn == nil { standIn = Transmitter(courier) }
    let keys = successors(&node)
    standIn?.setRecipients(keys, &node)
    standIn?.recordSent(upTo: channel.log.end.offset, at: node.clock)
  }

  mutating func advance(_ courier: inout Courier, _ node: inout LocalNode) {
    if node.members.isLive(sender) { standIn = nil }
    standIn?.advance(channel, &courier, &node)
  }

  mutating func resume(_ key: MemberKey, _ courier: inout Courier, _ node: inout LocalNode) {
    standIn?.resume(key, channel, &courier, &node)
  }

  /// Returns the next live members on the key circle, plus more members at doubling distances.
  private func successors(_ node: inout LocalNode) -> [MemberKey] {
    let slots = LiveSlots(on: Arc(excluding: node.key), in: node.members)
    return sequence(first: 1) { $0 < successorCount ? $0 + 1 : 2 * $0 }.prefix { $0 <= slots.count }
      .map { node.members.key(inSlot: slots[$0 - 1]) }.sorted()
  }
}
