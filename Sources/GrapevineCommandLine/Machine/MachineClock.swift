internal import Glibc
package import GrapevineCore

/// Reads the system's monotonic and CPU clocks.
package enum MachineClock {
  /// The monotonic clock.
  package static var now: Instant { read(CLOCK_MONOTONIC) }

  /// The processor time that all threads of this process have used.
  package static var processorTime: Instant { read(CLOCK_PROCESS_CPUTIME_ID) }

  /// Suspends the calling thread; a signal may wake it early.
  package static func sleep(_ duration: Duration) {
    let (seconds, attoseconds) = max(.zero, duration).components
    var time = timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
    nanosleep(&time, nil)
  }

  private static func read(_ clock: clockid_t) -> Instant {
    var time = timespec()
    clock_gettime(clock, &time)
    return Instant(nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
  }
}

extension Instant {
  package func duration(since earlier: Instant) -> Duration { Duration(since(earlier)) }
}
