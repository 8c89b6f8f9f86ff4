internal import Glibc
internal import Synchronization

/// A permit to keep one non-essential file descriptor open.
///
/// Together, the permits are limited to a quarter of the process's `RLIMIT_NOFILE`.
package final class DescriptorPermit: Sendable {
  private static let activeCount = Atomic(0)

  /// Acquires a permit; returns nil if none is left.
  package static func acquire() -> DescriptorPermit? {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return nil }
    let permit = DescriptorPermit()
    return activeCount.add(1, ordering: .relaxed).newValue <= limit.rlim_cur / 4 ? permit : nil
  }

  private init() {}

  deinit {
    Self.activeCount.subtract(1, ordering: .relaxed)
  }
}
