/// Measures the round trip with a ping of its own, such as after a late answer to a probe.
///
/// A late answer to a probe has three possible causes: a lost first ping, a pause of the member, or
/// a long path. Only a long path also delays the answer to a new ping.
struct TimedPing: Sendable {
  private var pending: (sequence: SequenceNumber, sentAt: Instant)?

  /// Pings the member, unless an earlier ping may still be answered.
  mutating func send(to slot: Int, _ node: inout LocalNode) {
    guard age(node) == nil else { return }
    let sequence = node.expectAck(for: .timedPing)
    pending = node.ping(slot, sequence) ? (sequence, node.clock) : nil
  }

  /// Records the round trip if `ack` answers the pending ping.
  mutating func receive(_ ack: Ping, _ node: inout LocalNode) {
    guard pending?.sequence == ack.sequence, let elapsed = age(node) else { return }
    pending = nil
    node.recordRoundTrip(elapsed, to: ack.target)
  }

  /// Returns the age of the pending ping, or nil if there is none or it has timed out.
  private func age(_ node: LocalNode) -> TimeAmount? {
    guard let age = pending.map({ node.clock.since($0.sentAt) }) else { return nil }
    return age <= LocalNode.roundTripLimit * node.interval ? age : nil
  }
}
