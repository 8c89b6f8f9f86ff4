/// A member that is to get a channel's messages from this node, and how far it has come.
struct Recipient: Sendable {
  let key: MemberKey
  let addedAt: Instant
  private(set) var isLive = true
  /// It has all bytes before this offset; nil until it answers, which early releases never do.
  private(set) var offset: UInt64?
  private(set) var pollAt = Instant.zero
  /// When it was first polled since it last made progress.
  private var stalledAt = Instant.never
  private var unansweredCount = 0
  /// When the latest poll was sent that it has answered.
  private var answeredPoll = Instant.zero
  /// Answers to earlier polls can't tell whether the last repair arrived.
  private var repairedAt = Instant.zero
  /// Repairs since it last made progress.
  private var repairCount = 0

  private static var longestPause: UInt64 { 16_000_000_000 }

  init(key: MemberKey, addedAt: Instant) {
    self.key = key
    self.addedAt = addedAt
  }

  func lacks(_ end: UInt64) -> Bool { isLive && offset ?? 0 < end }

  /// How long it has been polled without making progress.
  func stall(at now: Instant) -> UInt64 { now.since(stalledAt) }

  mutating func setLive(_ isLive: Bool) {
    if isLive, !self.isLive { noteProgress() }
    self.isLive = isLive
  }

  /// Asks what it lacks: ever more rarely while it stalls, and in more ways while it is silent.
  mutating func poll(_ record: ChannelRecord, _ courier: inout Courier, _ node: inout LocalNode) {
    stalledAt = min(stalledAt, node.clock)
    let stall = stall(at: node.clock)
    // One that has never answered by now most likely runs a release without messages.
    let isDeaf = offset == nil && stalledAt < node.retentionStart
    pollAt = node.clock.advanced(by: isDeaf ? stall / 2 : min(stall / 16, Self.longestPause))
    var routes: [Courier.Route] = [.direct, courier.peer(key).route]
    if unansweredCount >= 4 {
      let relays = node.randomLiveMembers(node.configuration.relayCount)
      routes += relays.map(node.members.key(inSlot:)).filter { $0 != key }.map { .relay($0) }
    }
    if unansweredCount % 16 == 15 { routes.append(.stream) }
    unansweredCount += 1
    for (index, route) in routes.enumerated() where routes.firstIndex(of: route) == index {
      if route == .stream { courier.openStream(to: key, &node) }
      courier.send(record, to: Courier.Peer(key: key, route: route), &node)
    }
  }

  /// Takes a receipt; says whether it is the first answer to the latest poll so far.
  mutating func take(offset reported: UInt64, poll: Instant) -> Bool {
    let isProgress = offset.map { $0 < reported } ?? true
    let isLatest = poll > answeredPoll
    if isProgress { noteProgress() }
    // It goes back if it had to drop an incomplete message.
    if isProgress || isLatest { offset = reported }
    if isLatest { (answeredPoll, unansweredCount) = (poll, 0) }
    return isLatest
  }

  /// Sends a burst of what it lacks, unless one is under way; says whether more is missing.
  mutating func repair(
    _ gaps: [Range<UInt64>],
    of channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Bool {
    guard answeredPoll >= repairedAt, !gaps.isEmpty else { return false }
    // A path may drop large packets, or a stream may hang: try both ways in turn.
    let isStuck = repairCount >= 4
    let isLarge = gaps.reduce(0) { $0 + $1.count } > node.configuration.messages.window
    var peer = courier.peer(key)
    if isStuck ? repairCount % 2 == 0 : isLarge {
      courier.openStream(to: key, &node)
      if Courier.hasStream(to: key, &node) { peer.route = .stream }
    }
    let packetSize =
      isStuck ? GossipConfiguration.packetSizeMinimum : node.configuration.maximumPacketSize
    let size = Courier.recordSize(on: peer.route, packetSize: packetSize)
    var rest = gaps[...]
    for _ in 0..<node.configuration.burst {
      guard let gap = rest.popFirst() else { break }
      let (segment, end) = channel.segment(of: gap, size: size)
      courier.send(segment, to: peer, &node)
      courier.metrics.bytesResent += Int(end - gap.lowerBound)
      if end < gap.upperBound { rest.insert(end..<gap.upperBound, at: rest.startIndex) }
    }
    repairCount += 1
    let isPaced = courier.busyUntil.since(node.clock) > 4 * Courier.slack
    repairedAt = isPaced ? courier.busyUntil : node.clock
    return !rest.isEmpty && !isPaced && repairCount == 1
  }

  private mutating func noteProgress() {
    (stalledAt, pollAt, repairCount) = (.never, .zero, 0)
  }
}
