/// A token bucket rate limiter, which allows bursts up to its capacity and refills at a fixed rate.
package struct TokenBucket: Sendable {
  package let capacity: Int
  /// The time to refill one token, in nanoseconds.
  private let pause: UInt64
  private var count: Int
  /// The time up to which refills are included in `count`.
  private var filledAt: Instant

  package init(capacity: Int, pause: UInt64, now: Instant) {
    self.capacity = capacity
    self.pause = max(1, pause)
    count = capacity
    filledAt = now
  }

  /// Returns the number of available tokens.
  package func level(now: Instant) -> Int {
    count + Int(min(now.since(filledAt) / pause, UInt64(capacity - count)))
  }

  /// Consumes `tokens` tokens if that many are available, and returns whether it did.
  package mutating func take(_ wanted: Int, now: Instant) -> Bool {
    let level = level(now: now)
    guard level >= wanted else { return false }
    filledAt = level == capacity ? now : filledAt.advanced(by: UInt64(level - count) * pause)
    count = level - wanted
    return true
  }
}
