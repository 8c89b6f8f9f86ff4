internal import Glibc

/// The signals by which a process is asked to end, for a thread that waits for them.
package struct StopSignals: Sendable {
  private let set: sigset_t

  /// Keeps them from ending the process; to be called before any thread is started.
  ///
  /// What is ignored already stays so: nohup(1) ignores SIGHUP, and a shell's script SIGINT for
  /// what it runs in the background.
  package init() {
    var set = sigset_t()
    sigemptyset(&set)
    for signal in [SIGHUP, SIGINT, SIGTERM] where !Self.isIgnored(signal) {
      sigaddset(&set, signal)
    }
    pthread_sigmask(SIG_BLOCK, &set, nil)
    self.set = set
  }

  /// The same, and prepares the process for the sockets and the commands of a node.
  static func beginningNode() -> StopSignals {
    // No socket may take the place of a standard file that was closed.
    for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) < 0 {
      _ = open("/dev/null", O_RDWR)
    }
    signal(SIGPIPE, SIG_IGN)
    // While it is ignored, the exit status of a child is lost.
    signal(SIGCHLD, SIG_DFL)
    return StopSignals()
  }

  /// Waits for the next one.
  package func next() -> CInt {
    var set = set
    var signal: CInt = 0
    while sigwait(&set, &signal) != 0 {}
    return signal
  }

  /// The signal's name, such as `SIGTERM`.
  static func name(_ signal: CInt) -> String {
    [SIGHUP: "SIGHUP", SIGINT: "SIGINT", SIGTERM: "SIGTERM"][signal] ?? "signal \(signal)"
  }

  /// Ends the process at once, with the status that shells give to one that a signal ended.
  package static func end(_ signal: CInt) -> Never {
    _exit(128 + signal)
  }

  private static func isIgnored(_ signal: CInt) -> Bool {
    var action = sigaction()
    sigaction(signal, nil, &action)
    // SIG_IGN, which Swift does not import, is a function at the address 1.
    return withUnsafeBytes(of: action.__sigaction_handler) { $0.load(as: UInt.self) } == 1
  }
}
