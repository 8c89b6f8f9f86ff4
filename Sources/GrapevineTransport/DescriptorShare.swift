internal import Glibc
internal import Synchronization

/// The right to keep one descriptor open that the process could do without.
///
/// All of them together take a quarter of the process's limit at most.
package final class DescriptorShare: Sendable {
  private static let taken = Atomic(0)

  /// Takes a share; nil if none is left.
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
