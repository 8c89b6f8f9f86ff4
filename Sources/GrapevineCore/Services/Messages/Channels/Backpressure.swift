/// Holds back a channel's broadcasts that can wait, while a member has much left to read.
///
/// A member reports that amount in its receipts. What it hasn't acknowledged yet counts too.
struct Backpressure: Sendable {
  private struct Report: Sendable {
    let member: MemberKey
    let offset: UInt64
    let unread: Unread
    /// When the member was first asked for a newer report.
    var askedAt: Instant = .never
  }

  private var reports: [Report] = []
  /// An offset that the members who set the pace have acknowledged.
  private var acknowledged: UInt64 = 0
  /// When to ask for newer reports, how long the pause before that is, and where it began.
  private var pause: (endsAt: Instant, length: TimeAmount, offset: UInt64) = (.zero, .zero, 0)

  mutating func record(_ unread: Unread?, at offset: UInt64, from member: MemberKey) {
    if let index = reports.firstIndex(where: { $0.member == member }) {
      guard offset >= reports[index].offset else { return }
      reports.remove(at: index)
    }
    if let unread { reports.append(Report(member: member, offset: offset, unread: unread)) }
  }

  /// Returns nil if the channel has room, and otherwise when to check again at the latest.
  ///
  /// `own` is what this node's receivers have left to read.
  mutating func check(
    _ channel: Channel,
    own: Unread,
    _ transmitter: inout Transmitter,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) -> Instant? {
    let (log, now, longest) = (channel.log, node.clock, courier.paths.pollInterval)
    reports.removeAll {
      !node.members.isLive($0.member) || now.since($0.askedAt) > 2 * node.responseTimeout
    }
    let full = reports.indices.filter {
      (reports[$0].unread + log.amount(after: reports[$0].offset)).isFull
    }
    guard own.isFull || !full.isEmpty else {
      guard log.amount(after: acknowledged).isFull else { return nil }
      acknowledged = transmitter.audience(&node).acknowledged
      return log.amount(after: acknowledged).isFull ? now.advanced(by: longest) : nil
    }
    guard now >= pause.endsAt else { return pause.endsAt }
    // A fast receiver would run out of messages during a long pause.
    let length = log.amount(after: pause.offset).isNotable ? .zero : 2 * pause.length
    pause.length = min(max(length, longest.sixteenth), longest)
    (pause.endsAt, pause.offset) = (now.advanced(by: pause.length), log.end.offset)
    for index in full {
      reports[index].askedAt = min(reports[index].askedAt, now)
      let (report, clock) = (reports[index], courier.paths.nextPollTimestamp(at: now))
      let poll = ChannelRecord.poll(
        channel.header,
        clock: clock,
        first: log.first,
        end: min(report.offset, transmitter.sent)
      )
      courier.poll(report.member, with: poll, clock: clock, &node)
    }
    return pause.endsAt
  }
}
