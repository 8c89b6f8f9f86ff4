/// Another member's channel: it yields each message once and in order, or counts it as missed.
///
/// If the sender of broadcasts is gone, this node stands in for it with the latest ones, so that
/// all get what one has got.
struct IncomingChannel: Sendable, ScheduledChannel {
  /// What came of a record.
  struct Yield {
    var missed: UInt64 = 0
    var messages: [[UInt8]] = []
  }

  private(set) var channel: Channel
  private var sender: MemberKey
  private var reassembly = Reassembly()
  /// Says that it knows with which message this node starts.
  private var hasStarted: Bool
  /// Says that it has yielded something, so that it has something to tell others.
  private var hasYielded = false
  private var standIn: Transmitter?
  /// How many of the next members it serves as a stand-in.
  private var reach = 0
  /// How long the node has run since the channel made progress.
  private var idleTime: UInt64 = 0

  /// Without a poll, a receipt follows each so many bytes.
  private static var receiptDistance: UInt64 { 16_384 }
  /// Twice the longest retention: no copy of a message comes later.
  private static var memory: UInt64 { 600_000_000_000 }

  init(_ header: ChannelHeader) {
    channel = Channel(header: header)
    sender = MemberKey(header.sender)
    hasStarted = !header.isBroadcast
  }

  var size: Int { channel.log.size + reassembly.size }
  var dueAt: Instant { standIn?.dueAt ?? .never }
}

// MARK: Receiving

extension IncomingChannel {
  /// Takes a record; without room it keeps nothing new but the rest of an incomplete message.
  mutating func take(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    joinedAt: Instant,
    hasRoom: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Yield {
    if let id = record.header?.sender, id.generation > channel.header.sender.generation {
      (channel.header.sender, sender) = (id, MemberKey(id))
    }
    let (id, before, sizeBefore) = (channel.header.id, reassembly.offset, size)
    var yield = Yield()
    switch record {
    case .segment(_, let offset, let bytes):
      hasStarted = hasStarted || offset == 0
      reassembly.add(bytes, at: offset, limit: 4 * node.configuration.messages.window)
    case .poll(_, let clock, _, _) where !hasStarted:
      // The poll's way here, and clocks that differ by a thousandth, only make it earlier.
      let age = node.clock.since(joinedAt)
      let since = Instant(nanoseconds: clock.since(Instant(nanoseconds: age + age / 1_000)))
      courier.send(.startRequest(id, since: since), to: peer, &node)
      return yield
    case .poll(_, let clock, let first, _):
      guard first.offset > reassembly.offset, first.count > channel.log.end.count else { break }
      guard knowsWhatIsGone(peer.key, &node) else {
        // Silence would close the peer's congestion window for all its channels.
        courier.send(.receipt(id, clock: clock, offset: before, gaps: []), to: peer, &node)
        return yield
      }
      yield.missed = first.count - channel.log.end.count
      skip(to: first, at: node.clock)
    case .start(_, let position, let missed):
      guard !hasStarted, missed == 0 || knowsWhatIsGone(peer.key, &node) else { return yield }
      yield.missed = missed
      skip(to: position, at: missed > 0 ? node.clock : joinedAt)
    case .receipt, .startRequest:
      standIn?.take(record, from: peer, channel, &courier, &node)
      return yield
    }
    assemble(into: &yield, &node)
    if !hasRoom { shrink(to: sizeBefore) }
    if reassembly.offset > before { idleTime = 0 }
    acknowledge(record, from: peer, since: before, &courier, &node)
    return yield
  }

  /// A stand-in keeps less than the sender, so it isn't believed while that may come back in time.
  private func knowsWhatIsGone(_ key: MemberKey, _ node: inout LocalNode) -> Bool {
    guard key != sender else { return true }
    guard let slot = node.members.slot(of: sender) else {
      // Without a tombstone, this node may not have heard of the sender yet.
      return node.tombstones.find(sender) != nil
        || idleTime >= node.configuration.messages.retention.wholeNanoseconds
    }
    guard node.members.isDown(slot) else { return !node.members.isLive(slot) }
    return node.members[slot].verdictSince <= PastInstant(node.retentionStart)
  }

  private mutating func skip(to position: ChannelPosition, at time: Instant) {
    hasStarted = true
    channel.log.skip(to: position, at: time)
    reassembly.move(to: position.offset)
  }

  private mutating func assemble(into yield: inout Yield, _ node: inout LocalNode) {
    let isBroadcast = channel.header.isBroadcast
    let limit = ClusterMessage.payloadSizeLimit + (isBroadcast ? 0 : CallMessage.headerSize)
    do {
      while let message = try reassembly.next(limit: limit) {
        channel.log.append(message, at: node.clock)
        yield.messages.append(message)
      }
    } catch {
      node.metrics.drops[error.reason] += 1
      shrink(to: 0)
    }
    guard yield.missed > 0 || !yield.messages.isEmpty else { return }
    hasYielded = true
    // Members that keep up are at most a window apart.
    let kept = isBroadcast ? 2 * UInt64(node.configuration.messages.window) : 0
    let end = channel.log.end.offset
    channel.log.drop(upTo: end - min(end, kept))
    standIn?.noteSent(upTo: end, at: node.clock)
  }

  private func acknowledge(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    since before: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let (id, offset) = (channel.header.id, reassembly.offset)
    var peer = peer
    switch record {
    case .poll(_, let clock, _, let end):
      let gaps = reassembly.gaps(before: end)
      return courier.send(.receipt(id, clock: clock, offset: offset, gaps: gaps), to: peer, &node)
    case .segment:
      // Each member has its own phase, so that they don't all answer the same packet.
      let phase = node.key.rawValue % Self.receiptDistance
      guard (offset + phase) / Self.receiptDistance > (before + phase) / Self.receiptDistance else {
        return
      }
      if channel.header.isBroadcast, peer.route != .stream { peer.route = .direct }
    case .start, .receipt, .startRequest: break
    }
    courier.send(.receipt(id, clock: .zero, offset: offset, gaps: []), to: peer, &node)
  }
}

// MARK: Keeping

extension IncomingChannel {
  /// Drops the copies of messages that it has yielded, and segments that came early.
  mutating func dropSpares() {
    channel.log.drop()
    reassembly.dropSegments()
  }

  private mutating func shrink(to limit: Int) {
    dropSpares()
    if size > limit { reassembly.move(to: channel.log.end.offset) }
  }

  /// Drops what has been kept for long enough; says whether the channel itself is still of use.
  ///
  /// Its position tells a member that returns how much was missed, so it stays while there is room.
  mutating func expire(isCrowded: Bool, _ node: inout LocalNode) -> Bool {
    idleTime += min(node.interval, 1_000_000_000)
    channel.log.drop(until: node.retentionStart)
    // The rest of an incomplete message may be in a stream that stalls.
    let limit = max(node.configuration.messages.retention, node.configuration.streamTimeout)
    if size > 0, idleTime > limit.wholeNanoseconds { shrink(to: 0) }
    guard idleTime >= Self.memory else { return true }
    guard channel.header.isBroadcast, !isCrowded else { return false }
    return node.members.contains(sender) || node.tombstones.find(sender) != nil
  }
}

// MARK: Standing in

extension IncomingChannel {
  /// For how many channels a node chooses recipients in a round, so that a mass failure is quiet.
  struct Budget {
    private var counts = [8, 8]

    /// Channels that have messages to give, and have not begun to, don't wait for the others.
    fileprivate mutating func take(isUrgent: Bool) -> Bool {
      counts[isUrgent ? 0 : 1] -= 1
      return counts[isUrgent ? 0 : 1] >= 0
    }
  }

  /// Stands in for a sender that is gone, or ceases to; choosing recipients takes from `budget`.
  mutating func followMembers(
    budget: inout Budget,
    _ courier: borrowing Courier,
    _ node: inout LocalNode
  ) {
    guard channel.header.isBroadcast, hasYielded, idleTime < Self.memory,
      !node.members.isLive(sender)
    else { return standIn = nil }
    // Latecomers, and members of releases without messages, pass nothing on. It reaches past them.
    let silent = standIn?.recipients.count {
      $0.offset == nil && $0.stall(at: node.clock) > node.patience
    }
    let wanted = min(8 + (silent ?? 0) + (standIn?.latecomerCount ?? 0), 128)
    guard wanted > reach || standIn?.isOutdated(&node) ?? true,
      budget.take(isUrgent: standIn == nil && size > 0)
    else { return }
    reach = wanted
    if standIn == nil { standIn = Transmitter(courier) }
    let keys = successors(&node)
    standIn?.serve(keys, &node)
    standIn?.noteSent(upTo: channel.log.end.offset, at: node.clock)
  }

  mutating func advance(_ courier: inout Courier, _ node: inout LocalNode) {
    if node.members.isLive(sender) { standIn = nil }
    standIn?.advance(channel, &courier, &node)
  }

  mutating func resume(_ key: MemberKey, _ courier: inout Courier, _ node: inout LocalNode) {
    standIn?.resume(key, channel, &courier, &node)
  }

  /// The next live members on the circle, and further ones at doubling distances.
  private func successors(_ node: inout LocalNode) -> [MemberKey] {
    let slots = LiveSlots(on: Arc(around: node.key), in: node.members)
    return sequence(first: 1) { $0 < reach ? $0 + 1 : 2 * $0 }.prefix { $0 <= slots.count }
      .map { node.members.key(inSlot: slots[$0 - 1]) }.sorted()
  }
}
