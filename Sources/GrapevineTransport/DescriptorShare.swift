internal import Glibc
internal import Synchronization

/// A permit to keep one non-essential file descriptor open.
///
/// Together, the permits are limited to a quarter of the process's `RLIMIT_NOFILE`.
package final class DescriptorShare: Sendable {
  private static let taken = Atomic(0)

  /// Acquires a permit; returns nil if none is left.
  package static func take() -> DescriptorShare? {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return nil }
    let share = DescriptorShare()
    return taken.add(1, ordering: .relaxed).newValue <= limit.rlim_cur / 4 ? share : nil
  }

  private init() {}

  deinit {
    Self.taken.subtract(1, ordering: .relaxed)
  }
}
