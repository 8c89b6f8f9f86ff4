/// The transmit queue of a link with limited bandwidth, which sends one packet at a time.
package struct LinkQueue {
  /// The time at which the last queued byte will have been sent.
  private var freeAt: UInt64 = 0

  private static var fullPacketSize: Int { 1_500 }

  package init() {}

  /// Returns whether more than `limit` bytes are waiting.
  func isFull(at time: UInt64, rate: UInt64, limit: UInt64) -> Bool {
    freeAt > time + limit * 1_000_000_000 / rate
  }

  /// Queues `size` bytes at `time` and returns their departure time, or nil if the queue is full.
  package mutating func send(_ size: Int, at time: UInt64, rate: UInt64, queueLimit: UInt64?)
    -> UInt64?
  {
    // The queue counts bytes, so a ping still fits where a full packet doesn't.
    let spare = UInt64(max(0, Self.fullPacketSize - size))
    if let queueLimit, isFull(at: time, rate: rate, limit: queueLimit + spare) { return nil }
    freeAt = max(time, freeAt) + UInt64(size) * 1_000_000_000 / rate
    return freeAt
  }
}
