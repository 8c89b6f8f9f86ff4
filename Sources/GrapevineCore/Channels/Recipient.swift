/// A member that is to get a channel's messages from this node, and how far it has come.
struct Recipient: Sendable {
  let key: MemberKey
  let addedAt: Instant
  /// What the channel had sent when the member was added.
  private let firstOffset: UInt64
  private(set) var isLive = true
  /// It has all bytes before this offset; nil until it answers, which early releases never do.
  private(set) var offset: UInt64?
  private(set) var pollAt = Instant.zero
  /// Says that a poll waits for room on its path.
  private(set) var awaitsPoll = false
  var lag = Lag()
  /// The end of the last bytes that went to it over a stream.
  var streamedUpTo: UInt64 = 0
  /// When it was first polled since it last made progress.
  private var stalledAt = Instant.never
  /// When the latest poll was sent that it has answered.
  private var answeredPoll = Instant.zero
  /// Answers to earlier polls can't tell whether the last repair arrived.
  private var repairedAt = Instant.zero
  private var repairedUpTo: UInt64 = 0
  /// What it lacked at its last answer, while that waits for room on its path.
  private var gaps: [Range<UInt64>] = []
  /// Repairs since it last made progress.
  private var repairCount = 0

  private static var longestPause: UInt64 { 16_000_000_000 }

  init(key: MemberKey, addedAt: Instant, firstOffset: UInt64) {
    self.key = key
    self.addedAt = addedAt
    self.firstOffset = firstOffset
  }

  /// Its offset; a newcomer is taken to need what was sent since it was added.
  var position: UInt64 { offset ?? firstOffset }

  func lacks(_ end: UInt64) -> Bool { isLive && offset ?? 0 < end }

  /// How long it has been polled without making progress.
  func stall(at now: Instant) -> UInt64 { now.since(stalledAt) }
  func isStalled(pause: UInt64, at now: Instant) -> Bool { stall(at: now) >= 10 * pause }

  mutating func setLive(_ isLive: Bool) {
    if isLive, !self.isLive { noteProgress() }
    self.isLive = isLive
  }

  private mutating func noteProgress() {
    (stalledAt, pollAt, repairCount) = (.never, .zero, 0)
  }
}

// MARK: Polling

extension Recipient {
  /// Polls it if its path has room, and otherwise waits for a turn there.
  mutating func pollInTurn(
    _ channel: Channel,
    end: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let now = node.clock
    if isStreaming(&node) || courier.paths.admit(channel.header.id, to: key, at: now) {
      return poll(channel, end: end, &courier, &node)
    }
    awaitsPoll = true
    // A busy path is no fault of the member's, but a silent one is.
    if courier.paths.isSilent(key, at: now) { stalledAt = min(stalledAt, now) }
    pollAt = now.advanced(by: max(node.patience, stall(at: now) / 16))
  }

  /// Asks what it lacks: ever more rarely while it stalls, and in more ways while it is silent.
  mutating func poll(
    _ channel: Channel,
    end: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let (now, pause) = (node.clock, courier.paths.pause)
    (stalledAt, awaitsPoll) = (min(stalledAt, now), false)
    let clock = courier.paths.nextPoll(at: now)
    let record = ChannelRecord.poll(
      channel.header,
      clock: clock,
      first: channel.log.first,
      end: end
    )
    guard !isStreaming(&node) else {
      // In a packet, the poll would overtake the bytes that it asks for.
      pollAt = now.advanced(by: 4 * pause)
      return courier.send(record, to: Courier.Peer(key: key, route: .stream), &node)
    }
    let (stall, roundTrip) = (stall(at: now), courier.paths[key].delay.average ?? 0)
    // One that has never answered by now most likely runs a release without messages.
    let isDeaf = offset == nil && stalledAt < node.retentionStart
    let backOff = isDeaf ? stall / 2 : min(stall / 16, Self.longestPause)
    pollAt = now.advanced(by: max(backOff, 2 * roundTrip))
    courier.poll(key, with: record, clock: clock, &node)
  }

  /// Takes a receipt; says whether it is the first answer to the latest poll so far.
  mutating func take(offset reported: UInt64, poll: Instant) -> Bool {
    let isProgress = offset.map { $0 < reported } ?? true
    let isLatest = poll > answeredPoll
    if isProgress { noteProgress() }
    // It goes back if it had to drop an incomplete message.
    if isProgress || isLatest { offset = reported }
    if isLatest { answeredPoll = poll }
    return isLatest
  }

  /// Says that bytes are on their way to it in a stream that doesn't hang.
  private func isStreaming(_ node: inout LocalNode) -> Bool {
    position < streamedUpTo && stall(at: node.clock) < 2 * node.patience
      && Courier.hasStream(to: key, &node)
  }
}

// MARK: Repairing

extension Recipient {
  /// Records what it lacks, unless a repair is under way.
  mutating func recordGaps(
    _ gaps: [Range<UInt64>],
    of channel: Channel,
    _ paths: inout Paths,
    at now: Instant
  ) {
    guard answeredPoll > repairedAt else { return }
    self.gaps = gaps
    // A detached member lacks most bytes because nobody has sent them.
    let isAttached = !lag.isDetached(at: now)
    guard let first = gaps.first, isAttached || first.lowerBound < repairedUpTo else { return }
    // What a tree lost on this node's full link says nothing about the member's own path.
    let isTreeLoss = channel.header.isBroadcast && first.lowerBound >= repairedUpTo
    if !isTreeLoss || !paths.isLinkFull(at: now) { paths.handleLoss(on: key, at: now) }
    if isAttached { paths.handleLoss(on: nil, at: now) }
  }

  /// Sends a burst of what it lacks; says whether a poll should follow at once.
  mutating func repair(
    _ channel: Channel,
    avoidsStream: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  )
    -> Bool
  {
    let end = channel.log.end.offset
    let kept = min(max(channel.log.first.offset, position), end)..<end
    gaps = gaps.map { $0.clamped(to: kept) }.filter { !$0.isEmpty }
    guard !gaps.isEmpty else { return false }
    let (peer, size) = way(avoidsStream: avoidsStream, &courier, &node)
    var (rest, count) = (gaps[...], 0)
    while count < node.configuration.burst, let gap = rest.first,
      courier.admit(channel.header.id, to: peer, &node)
    {
      let (segment, end) = channel.segment(of: gap, size: size)
      courier.send(segment, to: peer, &node)
      courier.metrics.bytesResent += Int(end - gap.lowerBound)
      (repairedUpTo, count) = (end, count + 1)
      if end < gap.upperBound {
        rest[rest.startIndex] = end..<gap.upperBound
      } else {
        rest.removeFirst()
      }
    }
    guard count > 0 else { return false }
    gaps = []
    if peer.route == .stream { streamedUpTo = max(streamedUpTo, repairedUpTo) }
    repairCount += 1
    let isPaced = courier.busyUntil.since(node.clock) > 4 * Courier.slack
    repairedAt = isPaced ? courier.busyUntil : courier.paths.lastPoll
    let fillsWindow = peer.route != .stream && courier.paths.needsPoll(to: key)
    return !isPaced && (fillsWindow || !rest.isEmpty && repairCount == 1)
  }

  /// A path may drop large packets, or a stream may hang: after some repairs it tries both in turn.
  private func way(
    avoidsStream: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> (peer: Courier.Peer, recordSize: Int) {
    let isStuck = repairCount >= 4
    let isLarge = gaps.reduce(0) { $0 + $1.count } > node.configuration.messages.window
    var peer = courier.peer(key)
    if isStuck ? repairCount % 2 == 0 : isLarge && !avoidsStream {
      courier.openStream(to: key, &node)
      if Courier.hasStream(to: key, &node) { peer.route = .stream }
    }
    let packetSize =
      isStuck ? GossipConfiguration.packetSizeMinimum : node.configuration.maximumPacketSize
    return (peer, courier.recordSize(to: peer, packetSize: packetSize))
  }
}
