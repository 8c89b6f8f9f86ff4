/// Measures round-trip times on demand by pinging members in round-robin order.
///
/// A healthy node otherwise pings few members, so it has few measurements to show.
struct RoundTrips: Sendable {
  private var last: (sequence: SequenceNumber, sentAt: Instant)?
  private var cursor = 0

  private static var batchSize: Int { 16 }

  /// Pings the next batch of members, unless the previous batch has not timed out yet.
  mutating func measure(_ node: inout LocalNode) {
    guard node.phase == .active, last.map({ node.clock.since($0.sentAt) >= node.patience }) ?? true
    else { return }
    let sequence = node.expectAck(for: .roundTrips)
    last = (sequence, node.clock)
    for _ in 0..<min(Self.batchSize, node.members.liveCount) {
      cursor = (cursor + 1) % node.members.liveCount
      let slot = node.members.slot(atLiveRank: cursor)
      if slot != node.slot { node.ping(slot, sequence) }
    }
  }

  func take(_ ack: Ping, _ node: inout LocalNode) {
    guard let last, last.sequence == ack.sequence, let slot = node.members.slot(of: ack.target)
    else { return }
    node.members.noteRoundTrip(slot, nanoseconds: node.clock.since(last.sentAt))
  }
}
