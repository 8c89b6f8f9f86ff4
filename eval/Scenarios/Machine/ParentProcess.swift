internal import CAllocations
internal import Glibc
internal import GrapevineCommandLine

/// Makes a child `eval` process exit when its parent `eval` process does.
package enum ParentProcess {
  private static let name = "GRAPEVINE_EVAL_PARENT"

  /// The environment entry that makes a child exit with this process.
  ///
  /// The PID is padded to a fixed width, because the size of the environment affects the child's
  /// memory layout.
  package static var setting: String { "\(name)=" + "\(getpid())".aligned(to: 10, with: "0") }

  /// Arranges for this process to die with its parent, if the parent set ``environmentEntry``.
  package static func endWithIt() {
    guard let text = getenv(name), let parent = pid_t(String(cString: text)) else { return }
    parent_takes_along()
    // The parent may have exited before the call above took effect.
    if getppid() != parent { _exit(1) }
  }
}
