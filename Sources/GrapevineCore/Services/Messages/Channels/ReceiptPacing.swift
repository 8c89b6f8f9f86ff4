/// Decides which segments a receiver acknowledges without a poll.
///
/// Such a receipt costs one packet, whereas a poll and its reply cost two. But one poll covers any
/// number of segments. So a receiver acknowledges each broadcast only while the channel is quiet.
package struct ReceiptPacing: Sendable {
  /// The time at which the recent segments would end, if they had arrived at the quiet rate.
  private var busyUntil = Instant.zero

  /// The number of bytes between two receipts on any channel.
  private static var byteSpacing: UInt64 { 16_384 }
  /// The shortest average time between the segments of a quiet channel.
  package static var quietSpacing: TimeAmount { .milliseconds(200) }
  /// The number of segments by which a quiet channel may exceed its rate.
  package static var burstLimit: Int { 5 }
  /// The size of the largest cluster in which all members may acknowledge a broadcast at once.
  package static var memberLimit: Int { 64 }

  /// Records a segment that completed the bytes in `range`, and returns whether to acknowledge it.
  mutating func isDue(after range: Range<UInt64>, endsBroadcast: Bool, _ node: inout LocalNode)
    -> Bool
  {
    guard !range.isEmpty else { return false }
    let burst = Self.burstLimit * Self.quietSpacing
    let backlog = min(busyUntil.since(node.clock) + Self.quietSpacing, 2 * burst)
    busyUntil = node.clock.advanced(by: backlog)
    if endsBroadcast, backlog <= burst, node.members.liveCount <= Self.memberLimit { return true }
    // Each member uses a different phase, so that they don't all acknowledge the same packet.
    let phase = node.key.rawValue % Self.byteSpacing
    return (range.upperBound + phase) / Self.byteSpacing > (range.lowerBound + phase)
      / Self.byteSpacing
  }
}
