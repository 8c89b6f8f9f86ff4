/// Carries the records of channels: to one member by the way that works, or to all along a tree.
///
/// It promises nothing. ``Transmitter`` finds out what was lost.
struct Courier: Sendable {
  enum Route: Sendable, Hashable {
    case direct
    case relay(MemberKey)
    case stream
  }

  /// A member, and a way to it.
  struct Peer: Sendable {
    let key: MemberKey
    var route: Route
  }

  var metrics = ClusterMessage.Metrics()
  var paths = Paths()
  /// Says that the failure detector sees packets get lost.
  var isLossy = false
  /// When all that was sent so far is within the rate limit.
  private(set) var busyUntil = Instant.zero
  /// The ways to members whose last answer didn't come directly.
  private var detours: [MemberKey: Route] = [:]
  /// When a stream to a member was opened that this node has not closed for being idle.
  var openedAt: [MemberKey: Instant] = [:]

  /// How far sending may run ahead of the rate limit.
  static var slack: UInt64 { 1_000_000 }
  /// After this time without use, a stream gives way to one to another member.
  static var streamLinger: UInt64 { 50_000_000 }

  func peer(_ key: MemberKey) -> Peer { Peer(key: key, route: detours[key] ?? .direct) }

  mutating func noteAnswer(of peer: Peer) {
    detours[peer.key] = peer.route == .direct ? nil : peer.route
  }

  mutating func forget(_ key: MemberKey) {
    detours[key] = nil
    openedAt[key] = nil
    paths.forget(key)
  }

  /// Says whether a channel may send a segment to a peer now.
  ///
  /// If not, it gets a turn on the peer's path later, or has to try the stream again.
  mutating func admit(_ id: ChannelID, to peer: Peer, _ node: inout LocalNode) -> Bool {
    guard peer.route == .stream else { return paths.admit(id, to: peer.key, at: node.clock) }
    return Self.stream(to: peer.key, &node).map { node.streams.hasAmpleRoom(on: $0.id) } ?? false
  }

  /// Half of the queue of packets is left to state and heartbeats.
  static func hasRoom(_ node: inout LocalNode) -> Bool {
    node.outbox.packets.count < node.configuration.packetQueueLimit / 2
  }

  /// The most bytes of a record to a peer.
  ///
  /// A receiver sees progress only in whole records, so those on a stream are large only nearby.
  func recordSize(to peer: Peer, packetSize: Int) -> Int {
    guard peer.route == .stream else { return packetSize - ChannelSection.overhead }
    return paths[peer.key].delay.average ?? .max < 1_000_000 ? FrameKind.payloadLimit : 16_384
  }
}

// MARK: Sending

extension Courier {
  mutating func send(_ record: ChannelRecord, to peer: Peer, _ node: inout LocalNode) {
    var next = peer.key
    switch peer.route {
    case .direct: break
    case .relay(let relay): next = relay
    case .stream:
      guard let stream = Self.stream(to: peer.key, &node)?.id, node.streams.hasAmpleRoom(on: stream)
      else { return }
      var bytes: [UInt8] = []
      record.write(to: &bytes)
      node.streams.enqueue(.channel, bytes, on: stream)
      node.flush(stream)
      return charge(bytes.count, &node)
    }
    guard let slot = node.members.slot(of: next) else { return }
    // A relay sees a push for an arc with a single member.
    let branch = TreePush.Branch(slot: slot, arc: Arc(lower: peer.key, upper: peer.key))
    begin(record, along: [branch], to: peer.key, &node)
  }

  /// Polls a member on the way that worked last, and in more ways the longer it is silent.
  mutating func poll(
    _ key: MemberKey,
    with record: ChannelRecord,
    clock: Instant,
    _ node: inout LocalNode
  ) {
    send(record, to: Peer(key: key, route: .direct), &node)
    let silentRounds = paths.recordPoll(clock, to: key) ?? 0
    var routes: [Route] = detours[key].map { [$0] } ?? []
    if silentRounds >= 4 {
      let relays = node.randomLiveMembers(node.configuration.relayCount)
      routes += relays.map(node.members.key(inSlot:)).filter { $0 != key }.map { .relay($0) }
    }
    if silentRounds >= 4, paths[key].silence(at: node.clock) >= 15 * paths.pause {
      openStream(to: key, &node)
      routes.append(.stream)
    }
    for (index, route) in routes.enumerated() where routes.firstIndex(of: route) == index {
      send(record, to: Peer(key: key, route: route), &node)
    }
  }

  /// Sends a record along a tree, or several where packets get lost at random.
  ///
  /// Returns the members that should be polled now, to keep the congestion window moving.
  mutating func spread(
    _ record: ChannelRecord,
    to audience: Audience,
    _ node: inout LocalNode
  ) -> [MemberKey] {
    // More copies would only lengthen a queue.
    let sparesCopies = paths.isLinkFull(at: node.clock)
    let treeCount = 1 + (isLossy && !sparesCopies ? node.configuration.pushRedundancy : 0)
    var branches: [TreePush.Branch] = []
    for _ in 0..<treeCount {
      branches += audience.tree(withLeaves: !sparesCopies, avoiding: branches.map(\.slot), &node)
    }
    begin(record, along: branches, to: nil, copyCount: branches.count / treeCount, &node)
    guard paths[nil].window.needsPoll, !branches.isEmpty else { return [] }
    // These got the segment directly, so the poll arrives after it.
    let roots = branches.map { node.members.key(inSlot: $0.slot) }
    let prompt = roots.filter { !audience.leaves.contains($0) }
    let (witnesses, start) = (prompt.isEmpty ? roots : prompt, node.random.index(roots.count))
    return (0..<min(treeCount, witnesses.count)).map { witnesses[(start + $0) % witnesses.count] }
  }

  /// Passes a push on to the other members on its arc.
  mutating func forward(
    _ head: PushHead,
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ node: inout LocalNode
  ) {
    guard Int(head.hops) < max(2, node.configuration.pushHopLimit),
      start.end <= node.configuration.maximumPacketSize
    else { return }
    let branches = node.branches(of: head.arc)
    guard !branches.isEmpty else { return }
    push(copy(bytes, start.offset..<start.end), along: branches, hops: head.hops + 1, &node)
  }

  private mutating func begin(
    _ record: ChannelRecord,
    along branches: [TreePush.Branch],
    to member: MemberKey?,
    copyCount: Int = 1,
    _ node: inout LocalNode
  ) {
    var section: [UInt8] = []
    section.reserveCapacity(128)
    ChannelSection(speaker: node.key, record: record).write(to: &section)
    push(section, along: branches, hops: 1, &node)
    // Nobody paces answers, so they must not hold back this node's own messages.
    guard record.header != nil else { return }
    let size = PacketHeader.size + PushHead.size + section.count
    paths.recordPackets(copyCount, ofSize: size, to: member, at: node.clock)
    charge(branches.count * size, &node)
  }

  private mutating func push(
    _ section: [UInt8],
    along branches: [TreePush.Branch],
    hops: UInt8,
    _ node: inout LocalNode
  ) {
    guard Self.hasRoom(&node) else { return }
    for branch in branches {
      metrics.packetsOut += 1
      node.send(.push, to: node.members.endpoint(inSlot: branch.slot)) { bytes in
        PushHead(hops: hops, arc: branch.arc).write(to: &bytes)
        bytes += section
      }
    }
  }

  private mutating func charge(_ size: Int, _ node: inout LocalNode) {
    let time = size * 1_000_000_000 / node.configuration.messages.rateLimit
    busyUntil = max(busyUntil, node.clock).advanced(by: UInt64(time))
  }
}
