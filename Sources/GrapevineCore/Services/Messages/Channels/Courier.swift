/// Routes channel records to one member or along a push tree, and counts the bytes that it sends.
///
/// Delivery is best effort. ``Transmitter`` detects and repairs losses.
struct Courier: Sendable {
  enum Route: Sendable, Hashable {
    case direct
    case relay(MemberKey)
    case stream
  }

  /// A member and the route that reaches it.
  struct Peer: Sendable {
    let key: MemberKey
    var route: Route
  }

  var metrics = ClusterMessage.Metrics()
  var paths = Paths()
  /// Whether the failure detector currently observes packet loss.
  var isLossy = false
  /// Returns what this node's receivers on a topic have left to read.
  var unread: (@Sendable (String, Instant) -> Unread)?
  /// The earliest time at which the bytes sent so far comply with the rate limit.
  private(set) var busyUntil = Instant.zero
  /// The routes to members whose last reply arrived through a relay or a stream.
  private var indirectRoutes: [MemberKey: Route] = [:]
  /// When this node last opened a stream to each member.
  ///
  /// Closing an idle stream removes the member's entry.
  var streamOpenedAt: [MemberKey: Instant] = [:]
  /// For each member, the channel that has last found its stream full.
  var streamWaiters: [MemberKey: ChannelID] = [:]
  /// Until when calls and responses wait to share packets, and the channels that hold some.
  var batch: (endsAt: Instant, channels: [ChannelID]) = (.zero, [])
  /// The time from which segments may travel in trains again, since a path may drop only those.
  private var trainsResumeAt: Instant = .zero

  /// The longest time for which a batch delays a message.
  static var batchLimit: TimeAmount { .milliseconds(2) }
  /// How far the sender may run ahead of the rate limit.
  static var rateLimitSlack: TimeAmount { .milliseconds(1) }
  /// How long a stream must be idle before it is closed in favor of a stream to another member.
  static var streamLinger: TimeAmount { .milliseconds(50) }

  func peer(_ key: MemberKey) -> Peer { Peer(key: key, route: indirectRoutes[key] ?? .direct) }

  mutating func recordReply(from peer: Peer) {
    indirectRoutes[peer.key] = peer.route == .direct ? nil : peer.route
  }

  /// Sends packets singly for a while, because a repair is due.
  mutating func recordRepair(_ node: inout LocalNode) {
    (trainsResumeAt, node.outbox.allowsTrains) = (node.clock + .seconds(10), false)
  }

  mutating func forget(_ key: MemberKey) {
    indirectRoutes[key] = nil
    streamOpenedAt[key] = nil
    streamWaiters[key] = nil
    indirectRoutes.releaseSpareCapacity()
    streamOpenedAt.releaseSpareCapacity()
    streamWaiters.releaseSpareCapacity()
    paths.forget(key)
  }

  /// Returns whether a channel may send a segment to a peer now.
  ///
  /// On a packet route, a channel that may not send is queued on the peer's path. On a stream
  /// route, only the last such channel is resumed, and the others must retry.
  mutating func admit(_ id: ChannelID, to peer: Peer, _ node: inout LocalNode) -> Bool {
    guard peer.route == .stream else {
      return paths.admit(id, to: .member(peer.key), at: node.clock)
    }
    guard let stream = Self.stream(to: peer.key, &node) else { return false }
    if node.streams.hasSpareCapacity(on: stream.id, isBulk: true) { return true }
    streamWaiters[peer.key] = id
    return false
  }

  /// Returns whether the packet queue is less than half full.
  ///
  /// The other half is reserved for state and heartbeats.
  static func hasPacketCapacity(_ node: inout LocalNode) -> Bool {
    node.outbox.packets.count < node.configuration.packetQueueLimit / 2
  }

  /// Returns the maximum size of a record sent to a peer, in bytes.
  ///
  /// A receiver makes progress only on complete records, so a stream uses large records only on a
  /// short path without a long queue.
  func maximumRecordSize(to peer: Peer, packetSize: Int) -> Int {
    guard peer.route == .stream else { return packetSize - ChannelSection.overhead }
    let delay = paths[peer.key].delay
    let isFast =
      delay.times.shortest < .milliseconds(1) && delay.average ?? .max < .milliseconds(10)
    return isFast ? FrameKind.payloadLimit : 16_384
  }
}

// MARK: Sending

extension Courier {
  mutating func send(_ record: ChannelRecord, to peer: Peer, _ node: inout LocalNode) {
    var nextHop = peer.key
    switch peer.route {
    case .direct: break
    case .relay(let relay): nextHop = relay
    case .stream: return send(frame: FrameKind.channel.frame(record.write), to: peer.key, &node)
    }
    guard let slot = node.members.slot(of: nextHop) else { return }
    // To a relay, this looks like a push to an arc that contains a single member.
    let branch = Trees.Branch(slot: slot, arc: Arc(lower: peer.key, upper: peer.key))
    originate(record, along: [branch], to: .member(peer.key), &node)
  }

  /// Sends the first segment of `range`, and returns the offset at which it ends.
  mutating func send(
    _ range: Range<UInt64>,
    of channel: Channel,
    size: Int,
    to peer: Peer,
    _ node: inout LocalNode
  ) -> UInt64 {
    guard peer.route == .stream else {
      let (segment, end) = channel.segment(of: range, size: size, now: node.clock)
      send(segment, to: peer, &node)
      return end
    }
    var end: UInt64 = 0
    let frame = FrameKind.channel.frame { [now = node.clock] bytes in
      ChannelRecord.segment(channel.header, offset: range.lowerBound, []).write(to: &bytes)
      end = channel.writeContent(of: range, size: size, to: &bytes, now: now)
    }
    send(frame: frame, to: peer.key, &node)
    return end
  }

  private mutating func send(frame: [UInt8], to key: MemberKey, _ node: inout LocalNode) {
    guard let stream = Self.stream(to: key, &node)?.id,
      node.streams.hasSpareCapacity(on: stream, isBulk: false)
    else { return }
    node.streams.enqueue(frames: [frame], on: stream)
    node.flush(stream)
    chargeRateLimit(frame.count, &node)
  }

  /// Sends a record to a member, which forwards it to the rest of its zone.
  mutating func send(_ record: ChannelRecord, toZoneOf key: MemberKey, _ node: inout LocalNode) {
    guard let slot = node.members.slot(of: key) else { return }
    let branch = Trees.Branch(slot: slot, arc: Arc(excluding: node.key), isLocal: true)
    originate(record, along: [branch], to: .member(key), &node)
  }

  /// Polls a member directly and over the last working route.
  ///
  /// If the member stays silent, the poll also goes through relays, and later over a stream.
  mutating func poll(
    _ key: MemberKey,
    with record: ChannelRecord,
    clock: Instant,
    _ node: inout LocalNode
  ) {
    // A channel may still list a member that has expired. Don't create a new path for it.
    guard node.members.contains(key) else { return }
    send(record, to: Peer(key: key, route: .direct), &node)
    let silentRounds = paths.recordPoll(clock, to: key) ?? 0
    var routes: [Route] = indirectRoutes[key].map { [$0] } ?? []
    if silentRounds >= 4 {
      // A member that is silent for so long hasn't crashed, and all contacts may be cut off too.
      let limit = Connections.stallLimit * node.interval
      let isStalled = node.prefersContacts && paths[key].silenceDuration(at: node.clock) >= limit
      let count = node.configuration.relayCount
      let relays =
        isStalled
        ? (0..<count).compactMap { _ in node.anyLiveMember() } : node.randomLiveMembers(count)
      let keys = relays.map(node.members.key(inSlot:)) + node.provenRelays
      routes += keys.filter { $0 != key }.map { .relay($0) }
    }
    if silentRounds >= 4, paths[key].silenceDuration(at: node.clock) >= 15 * paths.pollInterval {
      openStream(to: key, &node)
      routes.append(.stream)
    }
    for (index, route) in routes.enumerated() where routes.firstIndex(of: route) == index {
      send(record, to: Peer(key: key, route: route), &node)
    }
  }

  /// Broadcasts a record along one push tree, or along several if there is random packet loss.
  ///
  /// Returns the members to poll now. Their answers keep the congestion window advancing. If the
  /// record `isFirst` of its channel, they also measure the distance of each zone.
  mutating func broadcast(
    _ record: ChannelRecord,
    to audience: Audience,
    isFirst: Bool,
    _ node: inout LocalNode
  ) -> [MemberKey] {
    // On a full link, redundant copies would only lengthen the queue.
    let avoidsCopies = paths.isLinkFull(at: node.clock)
    let treeCount = isLossy && !avoidsCopies ? NetworkHealth.treeCount(isLossy: true, node) : 1
    var branches: [Trees.Branch] = []
    for _ in 0..<treeCount {
      branches += audience.tree(withLeaves: !avoidsCopies, avoiding: branches.map(\.slot), &node)
    }
    originate(record, along: branches, to: .everyone, copyCount: branches.count / treeCount, &node)
    guard isFirst || paths[.everyone].window.needsPoll, !branches.isEmpty else { return [] }
    // The roots got the segment directly from this node, so a poll reaches them after the segment.
    let roots = branches.map { node.members.key(inSlot: $0.slot) }
    // Measure the distance of each zone before a queue can hide it.
    let farRoots = isFirst ? roots.filter { node.isFar($0) } : []
    guard paths[.everyone].window.needsPoll else { return farRoots }
    let punctualRoots = roots.filter { !audience.leaves.contains($0) }
    let (pollTargets, start) = (
      punctualRoots.isEmpty ? roots : punctualRoots, node.random.index(roots.count)
    )
    let chosen = (0..<min(treeCount, pollTargets.count)).map {
      pollTargets[(start + $0) % pollTargets.count]
    }
    return chosen + farRoots.filter { !chosen.contains($0) }
  }

  /// Forwards a push to the other members on its arc, and also to the `detour` that leads there.
  mutating func forward(
    _ head: PushHeader,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    via detour: MemberKey?,
    _ node: inout LocalNode
  ) {
    guard head.arc != Arc(lower: node.key, upper: node.key),
      Int(head.hops) < max(2, node.configuration.pushHopLimit),
      start.end <= node.configuration.maximumPacketSize
    else { return }
    var branches = node.branches(after: head)
    if let slot = detour.flatMap(node.members.slot(of:)) {
      branches.append(Trees.Branch(slot: slot, arc: head.arc))
    }
    guard !branches.isEmpty else { return }
    push(copy(bytes, start.offset..<start.end), along: branches, hops: head.hops + 1, &node)
  }

  private mutating func originate(
    _ record: ChannelRecord,
    along branches: [Trees.Branch],
    to destination: Destination,
    copyCount: Int = 1,
    _ node: inout LocalNode
  ) {
    var section: [UInt8] = []
    section.reserveCapacity(128)
    ChannelSection(origin: node.key, record: record).write(to: &section)
    push(section, along: branches, hops: 1, &node)
    // Don't charge replies to the congestion window or the rate limit. Replies aren't paced, so the
    // charge would only delay this node's own messages.
    guard record.header != nil else { return }
    let size = PacketHeader.size + PushHeader.size + section.count
    paths.recordPackets(copyCount, ofSize: size, to: destination, at: node.clock)
    chargeRateLimit(branches.count * size, &node)
  }

  private mutating func push(
    _ section: [UInt8],
    along branches: [Trees.Branch],
    hops: UInt8,
    _ node: inout LocalNode
  ) {
    guard Self.hasPacketCapacity(&node) else { return }
    node.outbox.allowsTrains = node.clock >= trainsResumeAt
    for branch in branches {
      metrics.packetsOut += 1
      node.send(.push, to: node.members.endpoint(inSlot: branch.slot)) { bytes in
        branch.header(hops: hops).write(to: &bytes)
        bytes += section
      }
    }
  }

  private mutating func chargeRateLimit(_ size: Int, _ node: inout LocalNode) {
    let time = size * .seconds(1) / node.configuration.messages.rateLimit
    busyUntil = max(busyUntil, node.clock).advanced(by: time)
  }
}
