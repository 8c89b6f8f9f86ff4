/// Sees to it that members get what a channel has sent: it polls them, and repairs their gaps.
struct Transmitter: Sendable {
  /// In the order of their keys.
  private(set) var recipients: [Recipient] = []
  /// All bytes before it have been sent once.
  private(set) var sent: UInt64 = 0
  private(set) var dueAt = Instant.never
  /// How often a member has asked where to start, and had joined after the last message.
  private(set) var latecomerCount = 0
  /// The next round of polls comes no sooner.
  private var restUntil = Instant.zero
  /// What was sent a pause ago, and should have arrived; and what will be that at `dueAt`.
  private var settled: UInt64 = 0
  private var settling: UInt64 = 0
  /// What ``Paths`` said at the last round of polls.
  private var pause: UInt64
  private var isLinkFull = false
  /// Who is polled next, where there are too many for one time.
  private var cursor = 0
  /// How often the members had changed when the recipients were chosen.
  private var membersAsOf: UInt64?

  private static var pollLimit: Int { 128 }

  init(_ courier: borrowing Courier) { pause = courier.paths.pause }

  func isOutdated(_ node: inout LocalNode) -> Bool { membersAsOf != node.members.addressChanges }

  /// Has these members served from now on; `keys` are in order.
  mutating func serve(_ keys: [MemberKey], _ node: inout LocalNode) {
    membersAsOf = node.members.addressChanges
    recipients = keys.map { key in
      var recipient =
        index(of: key).map { recipients[$0] }
        ?? Recipient(key: key, addedAt: node.clock, firstOffset: sent)
      recipient.setLive(node.members.isLive(key))
      return recipient
    }
    if sent > 0 { noteSent(upTo: sent, at: node.clock) }
  }

  mutating func noteSent(upTo end: UInt64, at now: Instant) {
    sent = end
    let next = max(now.advanced(by: pause), restUntil)
    guard dueAt > next || dueAt == now.advanced(by: pause) else { return }
    dueAt = next
    settling = end
  }

  /// Records that the only recipient's bytes so far are in a stream.
  mutating func recordStreamed() {
    for index in recipients.indices { recipients[index].streamedUpTo = sent }
  }

  mutating func audience(_ node: inout LocalNode) -> Audience {
    let window = UInt64(node.configuration.messages.window)
    return Audience(
      of: &recipients,
      sent: sent,
      window: window,
      pause: pause,
      isLinkFull: isLinkFull,
      at: node.clock
    )
  }

  /// The lowest offset that a live recipient needs, among those that are waited for.
  func acknowledged(by isAwaited: (Recipient) -> Bool) -> UInt64 {
    recipients.reduce(sent) { $1.isLive && $1.position < $0 && isAwaited($1) ? $1.position : $0 }
  }

  /// The detached recipients for which a full channel doesn't keep messages, in ascending order.
  mutating func overrun(at now: Instant) -> [MemberKey] {
    recipients.indices.compactMap { index in
      let recipient = recipients[index]
      let isOverrun = recipients[index].lag.yieldsRoom(
        lacking: sent - recipient.position,
        sent: sent,
        isStalled: recipient.isStalled(pause: pause, at: now),
        at: now
      )
      return isOverrun ? recipient.key : nil
    }
  }

  /// Polls the recipients that have not acknowledged what they should have by now.
  mutating func advance(_ channel: Channel, _ courier: inout Courier, _ node: inout LocalNode) {
    guard node.clock >= dueAt else { return }
    (settled, settling, pause) = (settling, sent, courier.paths.pause)
    isLinkFull = courier.paths.isLinkFull(at: node.clock)
    var next: Instant = settled < sent ? .zero : .never
    var count = 0
    let start = cursor
    for step in recipients.indices {
      let index = (start + step) % recipients.count
      guard recipients[index].lacks(due(to: index, at: node.clock)) else { continue }
      if recipients[index].pollAt <= node.clock, count < Self.pollLimit {
        poll(index, channel, &courier, &node)
        count += 1
        cursor = index + 1
      }
      next = min(next, recipients[index].pollAt)
    }
    // On a full link, a round of polls leaves seven eighths of the time to messages.
    let time = isLinkFull ? courier.paths[nil].time(forPackets: count) : 0
    restUntil = node.clock.advanced(by: max(pause, 8 * time))
    dueAt = max(next, restUntil, count > 0 ? courier.busyUntil : .zero)
  }

  /// Takes a recipient's answer.
  mutating func take(
    _ record: ChannelRecord,
    from peer: Courier.Peer,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: peer.key) else { return }
    switch record {
    case .startRequest(let id, var since):
      // This node may have known of the newcomer before that knew of anybody.
      if recipients[index].offset == nil { since = min(since, recipients[index].addedAt) }
      let (position, missed) = channel.log.start(since: since)
      if missed == 0, position == channel.log.end { latecomerCount += 1 }
      courier.send(.start(id, position, missed: missed), to: peer, &node)
      courier.noteAnswer(of: peer)
      courier.paths.handleStartRequest(from: peer.key, at: node.clock)
    case .receipt(_, let clock, let offset, let gaps) where clock <= courier.paths.lastPoll:
      let isLatest = recipients[index].take(offset: min(offset, sent), poll: clock)
      if recipients[index].lacks(sent) { noteSent(upTo: sent, at: node.clock) }
      guard isLatest else { return }
      courier.noteAnswer(of: peer)
      if recipients[index].position + 2 * UInt64(node.configuration.messages.window) < sent {
        recipients[index].lag.recordShortfall(at: node.clock)
      }
      let isDetached = recipients[index].lag.isDetached(at: node.clock)
      courier.paths.handleAnswer(to: clock, from: peer, isDetached: isDetached, &node)
      recipients[index].lag.isCongested = courier.paths.hasOwnQueue(peer.key, at: node.clock)
      recipients[index].recordGaps(gaps, of: channel, &courier.paths, at: node.clock)
      repair(index, channel, &courier, &node)
    case .receipt, .segment, .poll, .start: break
    }
  }

  /// Polls a member at once, to learn that the bytes before the poll have left the network.
  mutating func probe(
    _ key: MemberKey,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: key) else { return }
    recipients[index].poll(channel, end: due(to: index, at: node.clock), &courier, &node)
  }

  /// Repairs or polls a member whose path has room again.
  mutating func resume(
    _ key: MemberKey,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    guard let index = index(of: key), recipients[index].lacks(due(to: index, at: node.clock))
    else { return }
    repair(index, channel, &courier, &node)
    if recipients[index].awaitsPoll { poll(index, channel, &courier, &node) }
    noteSent(upTo: sent, at: node.clock)
  }

  private mutating func repair(
    _ index: Int,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    // On a full link, a stream would push out the new segments for the other members.
    let avoidsStream = isLinkFull && channel.header.isBroadcast && sent < channel.log.end.offset
    guard recipients[index].repair(channel, avoidsStream: avoidsStream, &courier, &node) else {
      return
    }
    probe(recipients[index].key, channel, &courier, &node)
  }

  private mutating func poll(
    _ index: Int,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    recipients[index].pollInTurn(channel, end: due(to: index, at: node.clock), &courier, &node)
  }

  /// What a recipient should have by now; no tree is bringing a detached one anything.
  private func due(to index: Int, at now: Instant) -> UInt64 {
    recipients[index].lag.isDetached(at: now) ? sent : settled
  }

  private func index(of key: MemberKey) -> Int? {
    let index = recipients.partitionPoint { $0.key >= key }
    return index < recipients.count && recipients[index].key == key ? index : nil
  }
}
