/// Tracks one member's progress in a channel, polls the member, and resends the bytes that it
/// lacks.
struct Recipient: Sendable {
  let key: MemberKey
  let addedAt: Instant
  /// The channel's send offset when the member was added.
  private let firstOffset: UInt64
  private(set) var isLive = true
  /// The offset up to which the member has acknowledged all bytes.
  ///
  /// The offset is nil until the member replies.
  private(set) var offset: UInt64?
  private(set) var nextPollAt = Instant.zero
  /// Whether a poll is waiting for capacity on the member's path.
  private(set) var hasQueuedPoll = false
  var lag = Lag()
  /// The last round trip of a poll since the member had all bytes, and the shortest recent one.
  var roundTrip: (latest: TimeAmount, shortest: TimeAmount) = (.zero, .max)
  /// The end of the last bytes that were sent over a stream, and the last poll that followed them.
  var streamed: (end: UInt64, poll: Instant) = (0, .zero)
  /// The time of the first poll since the member last made progress.
  private var stalledAt = Instant.never
  /// The send time of the latest poll that the member has answered.
  private(set) var lastAnsweredPoll = Instant.zero
  /// The time and the end offset of the last repair.
  ///
  /// Replies to earlier polls can't show whether the repair arrived.
  var lastRepair = (time: Instant.zero, end: UInt64(0))
  /// The missing ranges from the member's last receipt, kept until the path has room for a repair.
  private var gaps: [Range<UInt64>] = []
  /// The number of repairs since the member last made progress.
  private var repairCount = 0

  private static var maximumBackOff: TimeAmount { .seconds(16) }

  init(key: MemberKey, addedAt: Instant, firstOffset: UInt64) {
    self.key = key
    self.addedAt = addedAt
    self.firstOffset = firstOffset
  }

  /// The acknowledged offset, or the offset at which the member was added if it hasn't replied yet.
  var position: UInt64 { offset ?? firstOffset }

  var isLead: Bool { lag.lead == key }

  func lacks(_ end: UInt64) -> Bool { isLive && offset ?? 0 < end }

  /// Returns how long the member has been polled without making progress.
  func stallDuration(at now: Instant) -> TimeAmount { now.since(stalledAt) }
  func isStalled(pollInterval: TimeAmount, at now: Instant) -> Bool {
    stallDuration(at: now) >= 10 * pollInterval
  }

  /// Returns how long the member's last answer took, or how long the next one has been due.
  func answerTime(at now: Instant) -> TimeAmount { max(roundTrip.latest, stallDuration(at: now)) }

  mutating func setLive(_ isLive: Bool) {
    if isLive, !self.isLive { recordProgress() }
    self.isLive = isLive
  }

  private mutating func recordProgress() {
    (stalledAt, nextPollAt, repairCount) = (.never, .zero, 0)
  }
}

// MARK: Polling

extension Recipient {
  /// Polls the member if its path has capacity, and otherwise queues the poll on that path.
  mutating func pollOrEnqueue(
    _ channel: Channel,
    end: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let now = node.clock
    if isStreaming(&node) || courier.paths.admit(channel.header.id, to: .member(key), at: now) {
      return poll(channel, end: end, &courier, &node)
    }
    hasQueuedPoll = true
    // Waiting for a busy path doesn't count as a stall, unless the member has stopped replying.
    if courier.paths.isSilent(key, at: now) { stalledAt = min(stalledAt, now) }
    nextPollAt = now.advanced(by: max(node.responseTimeout, stallDuration(at: now).sixteenth))
  }

  /// Asks the member which bytes it lacks.
  ///
  /// Polls back off while the member is stalled, and try more routes while it is silent.
  mutating func poll(
    _ channel: Channel,
    end: UInt64,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let (now, pollInterval) = (node.clock, courier.paths.pollInterval)
    (stalledAt, hasQueuedPoll) = (min(stalledAt, now), false)
    let clock = courier.paths.nextPollTimestamp(at: now)
    let record = ChannelRecord.poll(
      channel.header,
      clock: clock,
      first: channel.log.first,
      end: end
    )
    guard !isStreaming(&node) else {
      // Send the poll on the stream, since a packet would overtake the bytes that it asks about.
      (nextPollAt, streamed.poll) = (now.advanced(by: 4 * pollInterval), clock)
      return courier.send(record, to: Courier.Peer(key: key, route: .stream), &node)
    }
    let (stall, roundTrip) = (stallDuration(at: now), courier.paths[key].delay.average ?? .zero)
    nextPollAt = now.advanced(by: max(min(stall / 16, Self.maximumBackOff), 2 * roundTrip))
    courier.poll(key, with: record, clock: clock, &node)
  }

  /// Handles a receipt, and returns whether it answers a newer poll than all earlier receipts did.
  mutating func handleReceipt(offset reported: UInt64, poll: Instant) -> Bool {
    let isProgress = offset.map { $0 < reported } ?? true
    let isLatest = poll > lastAnsweredPoll
    if isProgress { recordProgress() }
    // The offset moves backward if the member had to drop an incomplete message.
    if isProgress || isLatest { offset = reported }
    if isLatest { lastAnsweredPoll = poll }
    return isLatest
  }

  /// Returns whether bytes are in flight to the member on a stream that hasn't stalled.
  private func isStreaming(_ node: inout LocalNode) -> Bool {
    position < streamed.end && stallDuration(at: node.clock) < 2 * node.responseTimeout
      && Courier.hasStream(to: key, &node)
  }
}

// MARK: Repairs

extension Recipient {
  /// Records the ranges that the member lacks and reports the loss, unless a repair is in flight.
  mutating func recordGaps(
    _ gaps: [Range<UInt64>],
    of channel: Channel,
    _ paths: inout Paths,
    at now: Instant
  ) {
    guard lastAnsweredPoll > lastRepair.time else { return }
    self.gaps = gaps
    // Don't report a loss for bytes that were never sent to a lagging member.
    let isInTree = !lag.isLagging(at: now)
    guard let first = gaps.first, isInTree || first.lowerBound < lastRepair.end else { return }
    // A broadcast that was lost on this node's full link says nothing about the member's own path.
    let isTreeLoss = channel.header.isBroadcast && first.lowerBound >= lastRepair.end
    if !isTreeLoss || !paths.isLinkFull(at: now) { paths.handleLoss(on: .member(key), at: now) }
    if isInTree { paths.handleLoss(on: .everyone, at: now) }
  }

  /// Resends a burst of missing bytes, and returns whether a poll should follow immediately.
  mutating func repair(
    _ channel: Channel,
    avoidsStream: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  )
    -> Bool
  {
    let end = channel.log.end.offset
    let retained = min(max(channel.log.first.offset, position), end)..<end
    gaps = gaps.map { $0.clamped(to: retained) }.filter { !$0.isEmpty }
    guard !gaps.isEmpty else { return false }
    courier.recordRepair(&node)
    let (peer, size) = repairRoute(avoidsStream: avoidsStream, &courier, &node)
    let isShared = isLead && peer.route == .direct
    let limit = isShared ? 2 * node.configuration.messages.window / size : node.configuration.burst
    var (remaining, count) = (gaps[...], 0)
    while count < limit, let gap = remaining.first,
      courier.admit(channel.header.id, to: peer, &node)
    {
      let (segment, end) = channel.segment(of: gap, size: size, now: node.clock)
      if isShared {
        courier.send(segment, toZoneOf: key, &node)
      } else {
        courier.send(segment, to: peer, &node)
      }
      courier.metrics.bytesResent += Int(end - gap.lowerBound)
      (lastRepair.end, count) = (end, count + 1)
      if end < gap.upperBound {
        remaining[remaining.startIndex] = end..<gap.upperBound
      } else {
        remaining.removeFirst()
      }
    }
    guard count > 0 else { return false }
    gaps = []
    if peer.route == .stream { streamed.end = max(streamed.end, lastRepair.end) }
    repairCount += 1
    let isRateLimited = courier.busyUntil.since(node.clock) > 4 * Courier.rateLimitSlack
    lastRepair.time = isRateLimited ? courier.busyUntil : courier.paths.lastPoll
    let fillsWindow = peer.route != .stream && courier.paths.needsPoll(to: key)
    return !isRateLimited && (fillsWindow || !remaining.isEmpty && repairCount == 1)
  }

  /// Chooses the route and the record size for a repair.
  ///
  /// A path may drop large packets, and a stream may hang. After four repairs without progress,
  /// repairs therefore alternate between small packets and a stream.
  private func repairRoute(
    avoidsStream: Bool,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> (peer: Courier.Peer, recordSize: Int) {
    let isStuck = repairCount >= 4
    let isLarge = gaps.reduce(0) { $0 + $1.count } > node.configuration.messages.window
    var peer = courier.peer(key)
    // A member forwards nothing that a stream has brought.
    if isStuck ? repairCount % 2 == 0 : isLarge && !avoidsStream && !isLead {
      courier.openStream(to: key, &node)
      if Courier.hasStream(to: key, &node) { peer.route = .stream }
    }
    let packetSize =
      isStuck ? GossipConfiguration.packetSizeMinimum : node.configuration.maximumPacketSize
    return (peer, courier.maximumRecordSize(to: peer, packetSize: packetSize))
  }
}
