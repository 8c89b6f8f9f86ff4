package import GrapevineCore

/// A process's monotonic clock, which has an offset from simulation time and may drift.
package struct NodeClock {
  /// The drift in parts per million: positive runs fast, negative runs slow.
  package private(set) var drift: Int64 = 0
  private var anchorTime: UInt64
  private var anchorReading: UInt64

  private static let million: UInt64 = 1_000_000

  package init(startedAt time: UInt64, reading: UInt64) {
    anchorTime = time
    anchorReading = reading
  }

  private var rate: UInt64 { UInt64(Int64(Self.million) + drift) }

  /// Returns the clock's reading at the given simulation time.
  package func reading(at time: UInt64) -> Instant {
    let elapsed = time - anchorTime
    guard drift != 0 else { return Instant(nanoseconds: anchorReading + elapsed) }
    let scaled = Self.million.dividingFullWidth(elapsed.multipliedFullWidth(by: rate)).quotient
    return Instant(nanoseconds: anchorReading + scaled)
  }

  /// Returns the simulation time at which the clock reaches `reading`, or `.max` if it never does.
  package func time(of reading: Instant) -> UInt64 {
    guard reading != .never else { return .max }
    let span = reading.since(Instant(nanoseconds: anchorReading))
    guard drift != 0 else { return Instant(nanoseconds: anchorTime).advanced(by: span).nanoseconds }
    let product = span.nanoseconds.multipliedFullWidth(by: Self.million)
    guard product.high < rate else { return .max }
    let (quotient, remainder) = rate.dividingFullWidth(product)
    return Instant(nanoseconds: anchorTime)
      .advanced(by: .nanoseconds(quotient + (remainder > 0 ? 1 : 0))).nanoseconds
  }

  /// Changes the clock's rate from `time` on.
  package mutating func setDrift(_ partsPerMillion: Int64, at time: UInt64) {
    precondition(
      abs(partsPerMillion) < 500_000,
      "a clock does not drift by \(partsPerMillion) parts of a million"
    )
    anchorReading = reading(at: time).nanoseconds
    anchorTime = time
    drift = partsPerMillion
  }
}
