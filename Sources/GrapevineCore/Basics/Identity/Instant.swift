/// A point in time on a monotonic clock with an arbitrary start.
public struct Instant: Comparable, Hashable, Sendable {
  /// Nanoseconds since the clock's start.
  public var nanoseconds: UInt64

  /// Creates the instant `nanoseconds` after the clock's start.
  public init(nanoseconds: UInt64) {
    self.nanoseconds = nanoseconds
  }

  /// The clock's start.
  public static let zero = Instant(nanoseconds: 0)

  /// An instant later than all others, which stands for “never”.
  public static let never = Instant(nanoseconds: .max)

  /// Whether the first instant is before the second.
  public static func < (first: Instant, second: Instant) -> Bool {
    first.nanoseconds < second.nanoseconds
  }

  /// Returns the instant `amount` later, or ``never`` on overflow.
  package func advanced(by amount: TimeAmount) -> Instant {
    let (sum, overflow) = nanoseconds.addingReportingOverflow(amount.nanoseconds)
    return overflow ? .never : Instant(nanoseconds: sum)
  }

  package static func + (instant: Instant, duration: Duration) -> Instant {
    instant.advanced(by: TimeAmount(duration))
  }

  /// Returns the instant `amount` earlier, or ``zero`` if that is before the clock's start.
  package static func - (instant: Instant, amount: TimeAmount) -> Instant {
    Instant(nanoseconds: (.nanoseconds(instant.nanoseconds) - amount).nanoseconds)
  }

  /// Returns the time since `earlier`, or zero if `earlier` is in the future.
  package func since(_ earlier: Instant) -> TimeAmount {
    .nanoseconds(nanoseconds) - .nanoseconds(earlier.nanoseconds)
  }
}

/// A time on the node's clock that may precede the clock's start.
package struct PastInstant: Comparable, Hashable, Sendable {
  /// Nanoseconds since the clock's start.
  fileprivate var nanoseconds: Int64

  package init(_ instant: Instant) {
    nanoseconds = Int64(clamping: instant.nanoseconds)
  }

  /// Creates the time `milliseconds` before `now`, clamped to about 292 years before the start.
  package init(milliseconds: UInt64, before now: Instant) {
    let (age, overflow) = Int64(clamping: milliseconds).multipliedReportingOverflow(by: 1_000_000)
    let (time, underflow) = Int64(clamping: now.nanoseconds)
      .subtractingReportingOverflow(overflow ? .max : age)
    nanoseconds = overflow || underflow ? .min : time
  }

  package static func < (first: PastInstant, second: PastInstant) -> Bool {
    first.nanoseconds < second.nanoseconds
  }
}

extension Instant {
  /// Returns the time since `earlier`, or zero if `earlier` is in the future.
  package func since(_ earlier: PastInstant) -> TimeAmount {
    let now = Int64(clamping: nanoseconds)
    guard now > earlier.nanoseconds else { return .zero }
    return .nanoseconds(UInt64(bitPattern: now &- earlier.nanoseconds))
  }
}

extension Duration {
  /// The duration in nanoseconds, clamped to the range of `UInt64`.
  package var wholeNanoseconds: UInt64 {
    // Fast path for durations up to 18 s, which avoids a 128-bit division.
    if let short = UInt64(exactly: self.attoseconds) { return short / 1_000_000_000 }
    let (seconds, attoseconds) = components
    guard seconds >= 0, attoseconds >= 0 else { return 0 }
    let (product, overflow) = UInt64(seconds).multipliedReportingOverflow(by: 1_000_000_000)
    guard !overflow else { return .max }
    let (sum, carry) = product.addingReportingOverflow(UInt64(attoseconds) / 1_000_000_000)
    return carry ? .max : sum
  }
}
