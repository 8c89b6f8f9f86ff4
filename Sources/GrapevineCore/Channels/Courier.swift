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
  /// Says that the failure detector sees packets get lost.
  var isLossy = false
  /// When all that was sent so far is within the rate limit.
  private(set) var busyUntil = Instant.zero
  /// The ways to members whose last answer didn't come directly.
  private var detours: [MemberKey: Route] = [:]
  /// When a stream to a member was opened that this node has not closed for being idle.
  private var openedAt: [MemberKey: Instant] = [:]

  /// How far sending may run ahead of the rate limit.
  static var slack: UInt64 { 1_000_000 }
  private static var streamRecordSize: Int { 16_384 }
  /// After this time without use, a stream gives way to one to another member.
  private static var streamLinger: UInt64 { 50_000_000 }

  func peer(_ key: MemberKey) -> Peer { Peer(key: key, route: detours[key] ?? .direct) }

  mutating func noteAnswer(of peer: Peer) {
    detours[peer.key] = peer.route == .direct ? nil : peer.route
  }

  mutating func forget(_ key: MemberKey) {
    detours[key] = nil
    openedAt[key] = nil
  }

  /// Half of the queue of packets is left to state and heartbeats.
  static func hasRoom(_ node: inout LocalNode) -> Bool {
    node.outbox.packets.count < node.configuration.packetQueueLimit / 2
  }

  /// The most bytes of a record on a route.
  static func recordSize(on route: Route, packetSize: Int) -> Int {
    route == .stream ? streamRecordSize : packetSize - ChannelSection.overhead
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
      guard let index = Self.stream(to: peer.key, &node) else { return }
      var bytes: [UInt8] = []
      record.write(to: &bytes)
      node.streams[index].say(.channel, bytes)
      if node.streams[index].phase != .connecting { _ = node.sendFrames(index) }
      return charge(bytes.count, &node)
    }
    guard let slot = node.members.slot(of: next) else { return }
    // A relay sees a push for an arc with a single member.
    let branch = TreePush.Branch(slot: slot, arc: Arc(lower: peer.key, upper: peer.key))
    begin(record, along: [branch], &node)
  }

  /// Sends a record to all live members, along several trees where packets get lost.
  mutating func spread(_ record: ChannelRecord, _ node: inout LocalNode) {
    var branches: [TreePush.Branch] = []
    for _ in 0...(isLossy ? node.configuration.pushRedundancy : 0) {
      branches += Self.branches(of: Arc(around: node.key), avoiding: branches.map(\.slot), &node)
    }
    begin(record, along: branches, &node)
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
    let branches = Self.branches(of: head.arc, avoiding: [], &node)
    guard !branches.isEmpty else { return }
    push(copy(bytes, start.offset..<start.end), along: branches, hops: head.hops + 1, &node)
  }

  private mutating func begin(
    _ record: ChannelRecord,
    along branches: [TreePush.Branch],
    _ node: inout LocalNode
  ) {
    var section: [UInt8] = []
    section.reserveCapacity(128)
    ChannelSection(speaker: node.key, record: record).write(to: &section)
    push(section, along: branches, hops: 1, &node)
    // Nobody paces answers, so they must not hold back this node's own messages.
    guard record.header != nil else { return }
    charge(branches.count * (PacketHeader.size + PushHead.size + section.count), &node)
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

  private static func branches(
    of arc: Arc,
    avoiding avoided: [Int],
    _ node: inout LocalNode
  ) -> [TreePush.Branch] {
    TreePush.branches(
      of: arc,
      own: node.key,
      fanout: node.configuration.pushFanout,
      avoiding: avoided,
      in: node.members,
      random: &node.random
    )
  }
}

// MARK: Streams

extension Courier {
  /// Says whether a member has answered on a stream, and that has room for more.
  static func hasStream(to key: MemberKey, _ node: inout LocalNode) -> Bool {
    stream(to: key, &node).map { node.streams[$0].phase == .asking } ?? false
  }

  /// Opens a stream to a member, unless there is one, or no room, or one has just failed.
  ///
  /// Messages take at most a quarter of the streams.
  mutating func openStream(to key: MemberKey, _ node: inout LocalNode) {
    guard !node.streams.contains(where: { $0.purpose == .messages && $0.peer == key }),
      openedAt[key].map({ node.clock.since($0) >= 4 * node.patience }) ?? true,
      let slot = node.members.slot(of: key)
    else { return }
    closeStreams(idleFor: max(Self.streamLinger, 2 * node.roundTrip), &node)
    let count = node.streams.count { $0.purpose == .messages && $0.direction == .outbound }
    guard count < node.configuration.outboundStreamLimit / 4,
      node.streams.outboundCount < node.configuration.reachLimit
    else { return }
    openedAt[key] = node.clock
    node.open(node.members.endpoint(inSlot: slot), .messages, peer: key)
  }

  /// Says whether a stream that a peer has opened for messages leaves enough to state and joins.
  static func mayAcceptStream(_ node: inout LocalNode) -> Bool {
    let count = node.streams.count { $0.purpose == .messages && $0.direction == .inbound }
    return count <= node.configuration.inboundStreamLimit / 4
  }

  /// Closes the streams that have been idle for a time, and those that nobody answers.
  mutating func closeStreams(idleFor time: UInt64, _ node: inout LocalNode) {
    for session in node.streams where session.purpose == .messages && session.direction == .outbound
    {
      let idleTime = (node.clock + node.configuration.streamTimeout).since(session.deadline)
      let isAnswered = session.phase == .asking
      guard idleTime >= (isAnswered ? time : 2 * node.patience) else { continue }
      node.streams.drop(session.id, aborting: !isAnswered || session.outgoing.queued > 0)
      if isAnswered, let peer = session.peer { openedAt[peer] = nil }
    }
  }

  private static func stream(to key: MemberKey, _ node: inout LocalNode) -> Int? {
    guard let index = node.streams.firstIndex(where: { $0.purpose == .messages && $0.peer == key }),
      node.streams[index].outgoing.unsentSize < node.configuration.streamQueueLimit / 2
    else { return nil }
    let unsent = node.streams.reduce(0) { $0 + $1.outgoing.unsentSize }
    return unsent < node.configuration.streamMemoryLimit / 2 ? index : nil
  }
}
