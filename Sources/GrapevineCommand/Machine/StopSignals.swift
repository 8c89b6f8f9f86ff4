internal import GrapevineTransport
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// Blocks SIGHUP, SIGINT and SIGTERM so that one thread can wait for them.
package struct StopSignals: Sendable {
  private let set: sigset_t

  /// The requests to stop; a service has no terminal to lose, so there SIGHUP asks for a reload.
  private static let stops: [CInt] =
    [SIGINT, SIGTERM] + (ServiceManager.isMainProcess ? [] : [SIGHUP])
  /// How soon after a signal another one is part of the same request.
  ///
  /// timeout(1) and sudo(8) signal both a process and its group.
  private static let echoTime: Duration = .milliseconds(200)

  /// Blocks the signals.
  ///
  /// Call this before starting any thread. Signals that are already ignored stay ignored: nohup(1)
  /// ignores SIGHUP, and a shell script ignores SIGINT for its background jobs.
  package init(also others: [CInt] = []) {
    var set = sigset_t()
    sigemptyset(&set)
    for signal in [SIGHUP, SIGINT, SIGTERM] + others where !SignalWatch.isIgnored(signal) {
      sigaddset(&set, signal)
    }
    pthread_sigmask(SIG_BLOCK, &set, nil)
    self.set = set
  }

  /// Blocks the signals, and prepares the process for a node's sockets and child processes.
  ///
  /// The signals of log rotation and the like no longer end the process.
  static func prepareForNode(also others: [CInt] = []) throws -> StopSignals {
    // Reopen closed standard descriptors, so that no socket gets their number.
    for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) < 0 {
      _ = open("/dev/null", O_RDWR)
    }
    signal(SIGPIPE, SIG_IGN)
    // Reset SIGCHLD: if it is ignored, the kernel discards the exit status of child processes.
    signal(SIGCHLD, SIG_DFL)
    let realTime = __libc_current_sigrtmin()...__libc_current_sigrtmax()
    let signals = StopSignals(also: others + [SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH] + realTime)
    try DescriptorBudget.prepare()
    return signals
  }

  /// Calls `stop` on the first request to stop, and ends the process on the second.
  ///
  /// A service's SIGHUP calls `reload`, and all other signals go to `job`.
  /// The process doesn't end before the job has.
  func handle(
    for job: ChildCommand? = nil,
    reload: (@Sendable () -> Void)?,
    _ stop: @escaping @Sendable (CInt) -> Void
  ) throws {
    try NativeThread.start(name: "signals") {
      var firstAt: Instant?
      while true {
        let signal = next()
        if !Self.stops.contains(signal) {
          if signal == SIGHUP { reload?() } else { job?.signal(signal) }
        } else if let firstAt {
          // A closing terminal sends SIGHUP more than once, which is no second request.
          guard signal != SIGHUP, MachineClock.now >= firstAt + Self.echoTime else { continue }
          job?.kill()
          Self.exitProcess(signal)
        } else {
          firstAt = MachineClock.now
          stop(signal)
        }
      }
    }
  }

  /// Runs `body`, which the first signal cancels after `willStop`; returns the exit status.
  func run(
    for job: ChildCommand? = nil,
    reload: (@Sendable () -> Void)? = nil,
    _ body: @escaping @Sendable () async throws -> CInt,
    willStop: @escaping @Sendable () -> Void = {},
    finally: @escaping @Sendable () async -> Void = {}
  ) throws -> CInt {
    let (signal, outcome) = (Locked<CInt?>(nil), Locked<Result<CInt, any Error>?>(nil))
    let work = Task { try await body() }
    try handle(for: job, reload: reload) { number in
      signal.withLock { $0 = number }
      willStop()
      work.cancel()
    }
    Task {
      let result = await work.result
      await finally()
      outcome.withLockNotifying { $0 = result }
    }
    let result: Result<CInt, any Error> = outcome.wait { $0 }
    if case .failure = result, let signal = signal.withLock({ $0 }) { return 128 + signal }
    return try result.get()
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
