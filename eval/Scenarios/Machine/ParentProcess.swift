internal import CAllocations
internal import Glibc
internal import GrapevineCommandLine

/// The process that started this one, if both are `eval`.
package enum ParentProcess {
  private static let name = "GRAPEVINE_EVAL_PARENT"

  /// Says to a child, in its environment, that it is to end with this process.
  ///
  /// It has the same size in each process: where a child's memory lies depends on that of its
  /// environment.
  package static var setting: String { "\(name)=" + "\(getpid())".aligned(to: 10, with: "0") }

  /// Lets this process end with its parent, if that has said so.
  package static func endWithIt() {
    guard let text = getenv(name), let parent = pid_t(String(cString: text)) else { return }
    parent_takes_along()
    // It may have ended before this one has asked to be told.
    if getppid() != parent { _exit(1) }
  }
}
