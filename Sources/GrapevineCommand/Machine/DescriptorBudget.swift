internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineTransport

/// Keeps a low `ulimit -n` from crashing the process.
enum DescriptorBudget {
  /// The fewest free descriptors with which a node can start and accept a connection.
  private static let minimum: Int = 20

  /// Checks for free descriptors, and has Swift's timers open theirs.
  ///
  /// libdispatch opens those at its first timer, and traps if none is free by then.
  static func prepare() throws {
    let copies = (0..<minimum).map { _ in dup(STDERR_FILENO) }.filter { $0 >= 0 }
    for copy in copies { close(copy) }
    guard copies.count == minimum else {
      throw CommandError(
        "only \(copies.count) more files can be opened, and a node needs at least \(minimum): "
          + "raise ulimit -n or LimitNOFILE, best to 1024 or more"
      )
    }
    let isDone = Locked(false)
    Task {
      try? await Task.sleep(for: .milliseconds(2))
      isDone.withLockNotifying { $0 = true }
    }
    isDone.wait { $0 ? () : nil }
  }
}
