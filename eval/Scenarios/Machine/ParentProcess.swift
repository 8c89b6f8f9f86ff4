internal import CAllocations
internal import Glibc
internal import GrapevineCommandLine

/// Makes a child `eval` process exit when its parent `eval` process does.
package enum ParentProcess {
  private static let variableName = "GRAPEVINE_EVAL_PARENT"

  /// The environment entry that makes a child exit with this process.
  ///
  /// The PID is padded to a fixed width, because the size of the environment affects the child's
  /// memory layout.
  package static var environmentEntry: String {
    "\(variableName)=" + "\(getpid())".rightAligned(to: 10, with: "0")
  }

  /// Arranges for this process to die with its parent, if the parent set ``environmentEntry``.
  package static func exitWithParent() {
    guard let text = getenv(variableName), let parent = pid_t(String(cString: text)) else { return }
    exit_with_parent()
    // The parent may have exited before the call above took effect.
    if getppid() != parent { _exit(1) }
  }
}
