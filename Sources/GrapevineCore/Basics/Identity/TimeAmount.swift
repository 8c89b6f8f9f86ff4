/// A length of time in whole nanoseconds, never negative.
///
/// The engine computes with this instead of `Duration`, whose 128-bit arithmetic is slow. Sums and
/// products saturate at ``max``. Divisions round down.
package struct TimeAmount: Comparable, Hashable, Sendable {
  package let nanoseconds: UInt64

  private init(nanoseconds: UInt64) {
    self.nanoseconds = nanoseconds
  }

  package static func < (first: Self, second: Self) -> Bool {
    first.nanoseconds < second.nanoseconds
  }
}

// MARK: Units

extension TimeAmount {
  package static var zero: Self { .nanoseconds(0) }
  package static var max: Self { .nanoseconds(.max) }

  package static func nanoseconds(_ count: UInt64) -> Self { Self(nanoseconds: count) }
  package static func microseconds(_ count: UInt64) -> Self { .nanoseconds(count) * 1_000 }
  package static func milliseconds(_ count: UInt64) -> Self { .nanoseconds(count) * 1_000_000 }
  package static func seconds(_ count: UInt64) -> Self { .nanoseconds(count) * 1_000_000_000 }

  /// Converts a duration, clamped to the range of this type.
  package init(_ duration: Duration) {
    nanoseconds = duration.wholeNanoseconds
  }

  package var wholeMicroseconds: UInt64 { nanoseconds / 1_000 }
  package var wholeMilliseconds: UInt64 { nanoseconds / 1_000_000 }
}

extension Duration {
  package init(_ amount: TimeAmount) {
    self = .nanoseconds(Int64(clamping: amount.nanoseconds))
  }
}

// MARK: Arithmetic

extension TimeAmount {
  package var half: Self { self / 2 }
  package var quarter: Self { self / 4 }
  package var eighth: Self { self / 8 }
  package var tenth: Self { self / 10 }
  package var sixteenth: Self { self / 16 }

  package static func + (first: Self, second: Self) -> Self {
    let (sum, overflow) = first.nanoseconds.addingReportingOverflow(second.nanoseconds)
    return overflow ? .max : .nanoseconds(sum)
  }

  /// Returns the difference, or zero if `second` is longer.
  package static func - (first: Self, second: Self) -> Self {
    first > second ? .nanoseconds(first.nanoseconds - second.nanoseconds) : .zero
  }

  package static func * (amount: Self, factor: Int) -> Self {
    let (product, overflow) = amount.nanoseconds.multipliedReportingOverflow(by: UInt64(factor))
    return overflow ? .max : .nanoseconds(product)
  }

  package static func * (factor: Int, amount: Self) -> Self { amount * factor }

  package static func / (amount: Self, divisor: Int) -> Self {
    .nanoseconds(amount.nanoseconds / UInt64(divisor))
  }

  /// Returns how many whole times `unit` fits into `amount`.
  package static func / (amount: Self, unit: Self) -> UInt64 {
    amount.nanoseconds / unit.nanoseconds
  }

  package static func += (amount: inout Self, other: Self) { amount = amount + other }
  package static func -= (amount: inout Self, other: Self) { amount = amount - other }
}

// MARK: Random amounts

extension Xoshiro256 {
  /// Returns a random amount in `range`.
  package mutating func time(in range: ClosedRange<TimeAmount>) -> TimeAmount {
    .nanoseconds(number(in: range.lowerBound.nanoseconds...range.upperBound.nanoseconds))
  }

  /// Returns a random amount that is shorter than `bound`, or zero if `bound` is zero.
  package mutating func time(below bound: TimeAmount) -> TimeAmount {
    .nanoseconds(below(max(1, bound.nanoseconds)))
  }
}
