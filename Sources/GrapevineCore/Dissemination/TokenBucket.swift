/// A token bucket rate limiter, which allows bursts up to its capacity and refills at a fixed rate.
package struct TokenBucket: Sendable {
  package let capacity: Int
  /// The time to refill one token, in nanoseconds.
  private let refillInterval: UInt64
  private var count: Int
  /// The time up to which refills are included in `count`.
  private var refilledAt: Instant

  package init(capacity: Int, refillInterval: UInt64, now: Instant) {
    self.capacity = capacity
    self.refillInterval = max(1, refillInterval)
    count = capacity
    refilledAt = now
  }

  /// Returns the number of available tokens.
  package func available(now: Instant) -> Int {
    count + Int(min(now.since(refilledAt) / refillInterval, UInt64(capacity - count)))
  }

  /// Consumes `tokens` tokens if that many are available, and returns whether it did.
  package mutating func consume(_ tokens: Int, now: Instant) -> Bool {
    let level = available(now: now)
    guard level >= tokens else { return false }
    refilledAt =
      level == capacity ? now : refilledAt.advanced(by: UInt64(level - count) * refillInterval)
    count = level - tokens
    return true
  }
}
