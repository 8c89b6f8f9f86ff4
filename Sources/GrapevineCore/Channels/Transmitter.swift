/// Sees to it that members get what a channel has sent: it polls them, and repairs their gaps.
struct Transmitter: Sendable {
  /// In the order of their keys.
  private(set) var recipients: [Recipient] = []
  /// All bytes before it have been sent once.
  private(set) var sent: UInt64 = 0
  private(set) var dueAt = Instant.never
  /// What was sent a pause ago, and should have arrived; and what will be that at `dueAt`.
  private var settled: UInt64 = 0
  private var settling: UInt64 = 0
  private var roundTrip: UInt64 = 0
  /// Who is polled next, where there are too many for one time.
  private var cursor = 0
  /// How often the members had changed when the recipients were chosen.
  private var membersAsOf: UInt64?

  private static var pollLimit: Int { 128 }

  /// The time between two polls, in which a push passes through a tree.
  var pause: UInt64 { max(25_000_000, 2 * roundTrip) }

  func isOutdated(_ node: inout LocalNode) -> Bool { membersAsOf != node.members.addressChanges }

  /// Has these members served from now on; `keys` are in order.
  mutating func serve(_ keys: [MemberKey], _ node: inout LocalNode) {
    membersAsOf = node.members.addressChanges
    recipients = keys.map { key in
      var recipient =
        index(of: key).map { recipients[$0] } ?? Recipient(key: key, addedAt: node.clock)
      recipient.setLive(node.members.isLive(key))
      return recipient
    }
    if sent > 0 { noteSent(upTo: sent, at: node.clock) }
  }

  mutating func noteSent(upTo end: UInt64, at now: Instant) {
    sent = end
    guard dueAt >= now.advanced(by: pause) else { return }
    dueAt = now.advanced(by: pause)
    settling = end
  }

  /// The lowest offset that a live recipient needs, among those that are waited for.
  func acknowledged(by isAwaited: (Recipient) -> Bool) -> UInt64 {
    recipients.reduce(sent) { $1.lacks($0) && isAwaited($1) ? $1.offset ?? 0 : $0 }
  }

  /// Polls the recipients that have not acknowledged what they should have by now.
  mutating func advance(_ channel: Channel, _ courier: inout Courier, _ node: inout LocalNode) {
    guard node.clock >= dueAt else { return }
    (settled, settling) = (settling, sent)
    var next: Instant = settled < sent ? .zero : .never
    var count = 0
    let start = cursor
    for step in recipients.indices {
      let index = (start + step) % recipients.count
      guard recipients[index].lacks(settled) else { continue }
      if recipients[index].pollAt <= node.clock, count < Self.pollLimit {
        poll(index, channel, &courier, &node)
        count += 1
        cursor = index + 1
      }
      next = min(next, recipients[index].pollAt)
    }
    dueAt = max(next, node.clock.advanced(by: pause), count > 0 ? courier.busyUntil : .zero)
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
      courier.send(.start(id, position, missed: missed), to: peer, &node)
      courier.noteAnswer(of: peer)
    case .receipt(_, let clock, let offset, let gaps) where clock <= node.clock:
      let isLatest = recipients[index].take(offset: min(offset, sent), poll: clock)
      if recipients[index].lacks(sent) { noteSent(upTo: sent, at: node.clock) }
      guard isLatest else { return }
      courier.noteAnswer(of: peer)
      roundTrip = (7 * roundTrip + min(node.clock.since(clock), node.patience)) / 8
      let kept = channel.log.first.offset..<channel.log.end.offset
      let gaps = gaps.map { $0.clamped(to: kept) }.filter { !$0.isEmpty }
      if recipients[index].repair(gaps, of: channel, &courier, &node) {
        poll(index, channel, &courier, &node)
      }
    case .receipt, .segment, .poll, .start: break
    }
  }

  private mutating func poll(
    _ index: Int,
    _ channel: Channel,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) {
    let record = ChannelRecord.poll(
      channel.header,
      clock: node.clock,
      first: channel.log.first,
      end: settled
    )
    recipients[index].poll(record, &courier, &node)
  }

  private func index(of key: MemberKey) -> Int? {
    let index = recipients.partitionPoint { $0.key >= key }
    return index < recipients.count && recipients[index].key == key ? index : nil
  }
}
