/// Counts the packets that a node sent in the last second.
///
/// The window slides in steps of 100 ms, so a burst isn't split in two at the start of a new
/// second.
package struct PacketRate: Sendable {
  private var counts: [10 of UInt32] = .init(repeating: 0)
  /// The index of the current 100 ms bucket, counted from the start of the run.
  private var currentBucket: UInt64 = 0
  private var total: UInt32 = 0

  private static let bucketDuration: UInt64 = 100_000_000

  package init() {}

  /// Counts a packet.
  ///
  /// - Returns: The number of packets in the last second, including this one.
  package mutating func count(at time: UInt64) -> Int {
    let now = time / Self.bucketDuration
    if now != currentBucket { advance(to: now) }
    counts[Int(now % 10)] += 1
    total += 1
    return Int(total)
  }

  private mutating func advance(to now: UInt64) {
    for passed in 1...min(10, now - currentBucket) {
      let index = Int((currentBucket + passed) % 10)
      total -= counts[index]
      counts[index] = 0
    }
    currentBucket = now
  }
}
