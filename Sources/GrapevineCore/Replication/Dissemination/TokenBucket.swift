/// A token bucket rate limiter, which allows bursts up to its capacity and refills at a fixed rate.
package struct TokenBucket: Sendable {
  package let capacity: Int
  /// The time to refill one token.
  private let refillInterval: TimeAmount
  private var count: Int
  /// The time up to which refills are included in `count`.
  private var refilledAt: Instant

  package init(capacity: Int, refillInterval: TimeAmount, now: Instant) {
    self.capacity = capacity
    self.refillInterval = max(.nanoseconds(1), refillInterval)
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
    refilledAt = level == capacity ? now : refilledAt.advanced(by: (level - count) * refillInterval)
    count = level - tokens
    return true
  }
}
