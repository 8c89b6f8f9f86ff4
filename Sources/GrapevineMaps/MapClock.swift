import GrapevineCore

/// The time of a map in microseconds, which runs on from the latest time that its member has seen.
///
/// Only a map's first member starts it from a wall clock. So a wrong clock elsewhere neither wins
/// writes nor ends entries.
struct MapClock: Sendable {
  private var base: (time: UInt64, at: Instant) = (0, .zero)

  func time(at now: Instant) -> UInt64 {
    base.time + min(now.since(base.at).wholeMicroseconds, .max - base.time)
  }

  func instant(of time: UInt64) -> Instant {
    base.at.advanced(by: .microseconds(time - min(time, base.time)))
  }

  mutating func raise(to time: UInt64, now: Instant) {
    if time > self.time(at: now) || base.time == 0 { base = (time, now) }
  }

  /// Returns a stamp above all that the member has seen.
  mutating func nextStamp(now: Instant) -> UInt64 {
    raise(to: min(time(at: now), .max - 1) + 1, now: now)
    return time(at: now)
  }
}
