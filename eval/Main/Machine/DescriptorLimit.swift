internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// Raises this process's limit on open file descriptors.
enum DescriptorLimit {
  /// Raises the limit to at least `count`, and up to `wanted` if the system allows it.
  ///
  /// - Throws: ``CommandError`` if the hard limit is below `count`.
  static func require(_ count: Int, wanting wanted: Int = 0) throws {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0,
      limit.rlim_cur < rlim_t(max(count, wanted))
    else { return }
    guard limit.rlim_max >= rlim_t(count) else {
      throw CommandError(
        "this needs up to \(count) open files, but the system allows \(limit.rlim_max): "
          + "use fewer --nodes or raise the limit (ulimit -n)"
      )
    }
    limit.rlim_cur = min(rlim_t(max(count, wanted)), limit.rlim_max)
    _ = setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }
}
