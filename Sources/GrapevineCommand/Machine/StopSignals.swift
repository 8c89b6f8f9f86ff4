internal import GrapevineTransport
internal import Glibc

/// Blocks SIGHUP, SIGINT and SIGTERM so that one thread can wait for them.
package struct StopSignals: Sendable {
  private let set: sigset_t

  /// Blocks the signals.
  ///
  /// Call this before starting any thread. Signals that are already ignored stay ignored: nohup(1)
  /// ignores SIGHUP, and a shell script ignores SIGINT for its background jobs.
  package init() {
    var set = sigset_t()
    sigemptyset(&set)
    for signal in [SIGHUP, SIGINT, SIGTERM] where !SignalWatch.isIgnored(signal) {
      sigaddset(&set, signal)
    }
    pthread_sigmask(SIG_BLOCK, &set, nil)
    self.set = set
  }

  /// Blocks the signals, and prepares the process for a node's sockets and child processes.
  static func prepareForNode() -> StopSignals {
    // Reopen closed standard descriptors, so that no socket gets their number.
    for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) < 0 {
      _ = open("/dev/null", O_RDWR)
    }
    signal(SIGPIPE, SIG_IGN)
    // Reset SIGCHLD: if it is ignored, the kernel discards the exit status of child processes.
    signal(SIGCHLD, SIG_DFL)
    return StopSignals()
  }

  /// Waits for the next signal and returns its number.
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

  /// Exits immediately with status 128 plus `signal`, following the shell convention.
  package static func exitProcess(_ signal: CInt) -> Never {
    _exit(128 + signal)
  }
}
