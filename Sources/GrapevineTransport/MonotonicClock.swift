internal import Glibc
package import GrapevineCore

/// The monotonic clock that all deadlines use.
///
/// It reads `CLOCK_BOOTTIME`, which unlike `CLOCK_MONOTONIC` keeps running while the machine is
/// suspended. TTLs and expiry times refer to real time. After an hour's suspension, an engine must
/// see that an hour has passed, or it would trust stale state.
package enum MonotonicClock {
  static let identifier = CLOCK_BOOTTIME

  /// Returns the time since boot.
  package static func now() -> Instant {
    Instant(nanoseconds: System.nanoseconds(of: identifier))
  }
}

/// The wall clock, which can jump in either direction; used for generations and log timestamps.
package enum WallClock {
  /// Returns the Unix time in milliseconds.
  package static func millisecondsSince1970() -> UInt64 { microsecondsSince1970() / 1_000 }

  /// Returns the Unix time in microseconds.
  package static func microsecondsSince1970() -> UInt64 {
    System.nanoseconds(of: CLOCK_REALTIME) / 1_000
  }
}

/// Random numbers from the kernel's secure source.
package enum SecureRandom {
  /// Returns a cryptographically secure random number.
  package static func number() -> UInt64 {
    System.randomNumber()
  }
}
