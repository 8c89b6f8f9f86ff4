/// The transmit queue of a link with limited bandwidth, which sends one packet at a time.
package struct LinkQueue {
  /// The time at which the last queued byte will have been sent.
  private var freeAt: UInt64 = 0

  package init() {}

  /// Queues `size` bytes at `time` and returns their departure time, or nil if the queue is full.
  package mutating func send(_ size: Int, at time: UInt64, rate: UInt64, queueLimit: UInt64?)
    -> UInt64?
  {
    let start = max(time, freeAt)
    if let queueLimit, start - time > queueLimit * 1_000_000_000 / rate { return nil }
    freeAt = start + UInt64(size) * 1_000_000_000 / rate
    return freeAt
  }
}
