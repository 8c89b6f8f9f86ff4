/// Measures round-trip times on demand by pinging members in round-robin order.
///
/// A healthy node otherwise pings few members, so it has few measurements to show.
struct RoundTrips: Sendable {
  private var lastBatch: (sequence: SequenceNumber, sentAt: Instant)?
  private var cursor = 0

  private static var batchSize: Int { 16 }

  /// Pings the next batch of members, unless the previous batch has not timed out yet.
  mutating func measure(_ node: inout LocalNode) {
    guard node.phase == .active,
      lastBatch.map({ node.clock.since($0.sentAt) >= node.responseTimeout }) ?? true
    else { return }
    let sequence = node.expectAck(for: .roundTrips)
    lastBatch = (sequence, node.clock)
    for _ in 0..<min(Self.batchSize, node.members.liveCount) {
      cursor = (cursor + 1) % node.members.liveCount
      let slot = node.members.slot(atLiveRank: cursor)
      if slot != node.slot { node.ping(slot, sequence) }
    }
  }

  func handleAck(_ ack: Ping, _ node: inout LocalNode) {
    guard let lastBatch, lastBatch.sequence == ack.sequence,
      let slot = node.members.slot(of: ack.target)
    else { return }
    node.members.recordRoundTrip(slot, node.clock.since(lastBatch.sentAt))
  }
}
