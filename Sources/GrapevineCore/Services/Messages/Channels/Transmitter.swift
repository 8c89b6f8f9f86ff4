/// Makes a channel reliable by polling its recipients and retransmitting the bytes that they lack.
struct Transmitter: Sendable {
  /// The recipients, sorted by key.
  private(set) var recipients: [Recipient] = []
  /// The offset up to which all bytes have been sent at least once.
  private(set) var sent: UInt64 = 0
  /// The highest offset that any recipient has acknowledged.
  private(set) var delivered: UInt64 = 0
  /// Whether new recipients get all messages, because this node is the one that joins.
  var isJoining: Bool = false
  /// The end of the last broadcast that was larger than a window.
  var largeEnd: UInt64 = 0
  /// When `sent` last grew.
  private var sentAt = Instant.zero
  private(set) var dueAt = Instant.never
  /// The number of start requests from members that joined after the last message.
  private(set) var lateJoinerCount = 0
  /// The earliest time for the next round of polls.
  private var earliestRoundAt = Instant.zero
  /// The send offset of one poll interval ago, before which all bytes should have arrived.
  ///
  /// `next` is the value that it will have at `dueAt`.
  private var expected: (offset: UInt64, next: UInt64) = (0, 0)
  /// The poll interval that ``Paths`` reported at the last round of polls.
  private var pollInterval: TimeAmount
  private var isLinkFull = false
  private var leads: ZoneLeads = ZoneLeads()
  /// The index of the next recipient to poll, when there are too many for one round.
  private var cursor = 0
  /// The member table's change count when the recipients were chosen.
  private var memberChangeCount: UInt64?

  private static var pollLimit: Int { 128 }
  /// The round trip for each `messages.window` of a large broadcast that may be under way.
  private static var windowTime: TimeAmount { .milliseconds(4) }

  init(_ courier: borrowing Courier) { pollInterval = courier.paths.pollInterval }

  func isOutdated(_ node: inout LocalNode) -> Bool {
    memberChangeCount != node.members.membershipChanges
  }

  /// Replaces the recipients with the members in `keys`, which must be sorted.
  mutating func setRecipients(_ keys: [MemberKey], _ node: inout LocalNode) {
    memberChangeCount = node.members.membershipChanges
    recipients = keys.map { key in
      var recipient =
        index(of: key).map { recipients[$0] }
        ?? Recipient(key: key, addedAt: isJoining ? .zero : node.clock, firstOffset: sent)
      recipient.setLive(node.members.isLive(key))
      return recipient
    }
    if sent > 0 { recordSent(upTo: sent, at: node.clock) }
  }

  mutating func recordSent(upTo end: UInt64, at now: Instant) {
    if end > sent { sentAt = now }
    sent = end
    let next = max(now.advanced(by: pollInterval), earliestRoundAt)
    guard dueAt > next || dueAt == now.advanced(by: pollInterval) else { return }
    dueAt = next
    expected.next = end
  }

  /// Records that the bytes sent so far are on a stream to the channel's only recipient.
  mutating func recordStreamed() {
    for index in recipients.indices { recipients[index].streamed.end = sent }
  }

  mutating func audience(_ node: inout LocalNode) -> Audience {
    // On a short path, more than one window would only overflow the sockets' buffers. Between
    // zones, it would lead to further copies.
    let zones = node.namedZones
    let isLarge =
      largeEnd > 0 && zones.count < 2
      && acknowledged { !$0.lag.isLagging(at: node.clock) } < largeEnd
    let limit = UInt64(Reassembly.windowCount)
    let count = isLarge ? min(max(distance(at: node.clock) / Self.windowTime, 1), limit) : 1
    let window = count * UInt64(node.configuration.messages.window)
    return Audience(
      of: &recipients,
      in: zones,
      own: node.configuration.zone,
      sent: sent,
      window: window,
      pollInterval: pollInterval,
      isLinkFull: isLinkFull,
      at: node.clock
    )
  }

  /// Returns the longest round trip, without queues, to a recipient that keeps up.
  private func distance(at now: Instant) -> TimeAmount {
    recipients.lazy.filter { !$0.lag.isLagging(at: now) }.map(\.roundTrip.shortest)
      .filter { $0 != .max }.max() ?? .zero
  }

  /// Returns the lowest acknowledged offset among the live recipients that satisfy `isAwaited`.
  func acknowledged(by isAwaited: (Recipient) -> Bool) -> UInt64 {
    recipients.reduce(sent) { $1.isLive && $1.position < $0 && isAwaited($1) ? $1.position : $0 }
  }

  /// Returns the sorted keys of the lagging recipients for which a full channel needn't keep
  /// messages.
  mutating func overrunRecipients(at now: Instant) -> [MemberKey] {
    recipients.indices.compactMap { index in
      let recipient = recipients[index]
      let isOverrun = recipients[index].lag.allowsDropping(
        lacking: sent - recipient.position,
        sent: sent,
        isStalled: recipient.isStalled(pollInterval: pollInterval, at: now),
        at: now
      )
      return isOverrun ? recipient.key : nil
    }
  }

  /// Polls the recipients that haven't acknowledged the bytes that should have reached them.
  mutating func advance(_ channel: Channel, _ courier: inout Courier, _ node: inout LocalNode) {
    guard node.clock >= dueAt else { return }
    (expected, pollInterval) = ((expected.next, sent), courier.paths.pollInterval)
    isLinkFull = courier.paths.isLinkFull(at: node.clock)
    if channel.header.isBroadcast { leads.update(&recipients, node) }
    var next: Instant = expected.offset < sent ? .zero : .never
    var count = 0
    let start = cursor
    for step in recipients.indices {
      let index = (start + step) % recipients.count
      // Only the reply to a poll measures a queue, and a member that has everything isn't polled.
      if !recipients[index].lacks(sent) {
        recipients[index].lag.isCongested = false
        recipients[index].roundTrip.latest = .zero
      }
      guard recipients[index].lacks(expectedOffset(for: index, at: node.clock)) else { continue }
      if recipients[index].nextPollAt <= node.clock, count < Self.pollLimit {
        poll(index, channel, &courier, &node)
        count += 1
        cursor = index + 1
      }
      next = min(next, recipients[index].nextPollAt)
    }
    // On a full link, polls use at most an eighth of the time.
    let time = isLinkFull ? courier.paths[.everyone].transmissionTime(forPackets: count) : .zero
    // A round without polls is free, so the next one waits only until the latest bytes are overdue.
    let base = count > 0 ? node.clock : max(sentAt, node.clock - pollInterval.half)
    earliestRoundAt = base.advanced(by: max(pollInterval, 8 * time))
    dueAt = max(next, earliestRoundAt, count > 0 ? courier.busyUntil : .zero)
  }

  /// Handles a receipt or a start request from a recipient.
  mutating func handle(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: peer.key) else { return }
    switch record {
    case .startRequest(let id, var since):
      // Use the earlier time, since this node may have learned of the new member before that member
      // recorded its join time.
      if recipients[index].offset == nil { since = min(since, recipients[index].addedAt) }
      let (position, missed) = channel.log.firstPosition(since: since)
      if missed == 0, position == channel.log.end { lateJoinerCount += 1 }
      courier.send(.start(id, position, missed: missed), to: peer, &node)
      courier.recordReply(from: peer)
      courier.paths.handleStartRequest(from: peer.key, at: node.clock)
    case .receipt(_, let clock, let offset, let gaps) where clock <= courier.paths.lastPoll:
      let isLatest = recipients[index].handleReceipt(offset: min(offset, sent), poll: clock)
      delivered = max(delivered, min(offset, sent))
      if recipients[index].lacks(sent) { recordSent(upTo: sent, at: node.clock) }
      if peer.route == .direct, clock > .zero, clock < recipients[index].lastAnsweredPoll {
        courier.paths[peer.key].delay.addOvertaken(node.clock.since(clock), at: node.clock)
      }
      guard isLatest else { return }
      if recipients[index].position + 2 * UInt64(node.configuration.messages.window) < sent {
        recipients[index].lag.extendProbation(at: node.clock)
      }
      let isLagging = recipients[index].lag.isLagging(at: node.clock)
      // A poll that took only the stream says nothing about packets, which small calls should take.
      if peer.route != .stream || clock > recipients[index].streamed.poll {
        courier.recordReply(from: peer)
        courier.paths.handleReply(to: clock, from: peer, isLagging: isLagging, &node)
      }
      recipients[index].lag.isCongested = courier.paths.hasOwnQueue(peer.key, at: node.clock)
      recipients[index].roundTrip = courier.paths[peer.key].delay.times
      let overdue =
        isLagging ? unshared(gaps, of: index) : channel.overdue(gaps, at: clock, courier.paths)
      recipients[index].recordGaps(overdue, of: channel, &courier.paths, at: node.clock)
      repair(index, channel, &courier, &node)
    case .receipt, .segment, .poll, .start: break
    }
  }

  /// Returns the parts of a recipient's gaps that no repair for its zone's lead will fill.
  private func unshared(_ gaps: [Range<UInt64>], of index: Int) -> [Range<UInt64>] {
    guard let lead = recipients[index].lag.lead.flatMap(self.index(of:)), lead != index else {
      return gaps
    }
    return gaps.map { $0.clamped(to: 0..<recipients[lead].position) }.filter { !$0.isEmpty }
  }

  /// Polls a member immediately; the reply will show that all earlier bytes have left the network.
  mutating func pollNow(
    _ key: MemberKey,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: key) else { return }
    recipients[index].poll(
      channel,
      end: expectedOffset(for: index, at: node.clock),
      &courier,
      &node
    )
  }

  /// Polls the recipients that lack bytes, as many as in one round.
  mutating func pollAll(_ channel: Channel, _ courier: inout Courier, _ node: inout LocalNode) {
    let lacking = recipients.indices.filter { recipients[$0].lacks(sent) }
    for index in lacking.prefix(Self.pollLimit) { poll(index, channel, &courier, &node) }
  }

  /// Resumes repairs and polls for a member whose path has capacity again.
  mutating func resume(
    _ key: MemberKey,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: key),
      recipients[index].lacks(expectedOffset(for: index, at: node.clock))
    else { return }
    repair(index, channel, &courier, &node)
    if recipients[index].hasQueuedPoll { poll(index, channel, &courier, &node) }
    recordSent(upTo: sent, at: node.clock)
  }

  private mutating func repair(
    _ index: Int,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    // On a full link, a stream would crowd out the new segments for the other members.
    let avoidsStream = isLinkFull && channel.header.isBroadcast && sent < channel.log.end.offset
    guard recipients[index].repair(channel, avoidsStream: avoidsStream, &courier, &node) else {
      return
    }
    pollNow(recipients[index].key, channel, &courier, &node)
  }

  private mutating func poll(
    _ index: Int,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    recipients[index].pollOrEnqueue(
      channel,
      end: expectedOffset(for: index, at: node.clock),
      &courier,
      &node
    )
  }

  /// Returns the offset that a recipient should have reached by now.
  ///
  /// No push is in flight to a lagging recipient, so it is asked about everything that was sent.
  private func expectedOffset(for index: Int, at now: Instant) -> UInt64 {
    recipients[index].lag.isLagging(at: now) ? sent : expected.offset
  }

  private func index(of key: MemberKey) -> Int? {
    let index = recipients.partitionPoint { $0.key >= key }
    return index < recipients.count && recipients[index].key == key ? index : nil
  }
}
