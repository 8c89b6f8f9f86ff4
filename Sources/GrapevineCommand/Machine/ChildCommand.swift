internal import CGrapevineChild
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Runs a child program under a supervisor process.
///
/// The supervisor ensures that no process of the program outlives the `run` call or this process.
struct ChildCommand: Sendable {
  /// The program and its arguments.
  let commandLine: [Argument]
  /// Environment variables to set in addition to the inherited ones.
  var variables: [String: String] = [:]
  /// The time between SIGTERM and SIGKILL.
  var stopTimeout: Duration
  var lease: Lease?
  /// The descriptors above standard error that the program gets.
  var inheritedFiles: [CInt] = []
  private var hiddenVariables: [String] = []
  /// The control socket of the current run, which copies of this value share.
  private let running: Locked<File?> = Locked(nil)

  /// The exit status for a program that can't be run, as in a shell.
  static let notFoundStatus: CInt = 127

  init(commandLine: [Argument], stopTimeout: Duration) {
    (self.commandLine, self.stopTimeout) = (commandLine, stopTimeout)
  }

  /// Creates a handler's or a check's command, which must not notify the service manager.
  init(shell command: Argument, stopTimeout: Duration) {
    self.init(commandLine: ["/bin/sh", "-c", command], stopTimeout: stopTimeout)
    hiddenVariables = [ServiceManager.variable]
  }

  /// The purpose of a program's output, which decides what happens beyond the size limit.
  enum OutputUse {
    /// The output must be complete, so a program that prints too much is killed.
    case answer
    /// The output is truncated.
    case log
    /// The output is truncated, and includes standard error.
    case reason
  }

  /// A time limit that the supervisor enforces, even while this process is paused.
  struct Lease: Sendable {
    /// When the program gets SIGTERM, unless a renewal has reached the supervisor.
    let end: Instant
    /// The longest time between the end of the lease and SIGKILL.
    let stopPeriod: Duration
    /// The later ends of the lease; finishing the stream ends the lease at once.
    let renewals: AsyncStream<Instant>
  }

  struct Outcome: Sendable {
    /// The exit status, or 128 plus the signal that ended the program.
    let status: CInt
    let output: [UInt8]
    /// Whether the lease ended before the program did.
    let hasLostLease: Bool
    /// Whether the program left processes behind, which were killed.
    let hadLeftovers: Bool

    var warning: String? {
      guard hadLeftovers else { return nil }
      return "killed processes that the command left behind: start daemons with a service manager"
    }
  }

  /// Returns the descriptors that this process has inherited; call it before opening any.
  static func openFiles() -> [CInt] {
    let end = CInt(min(sysconf(CInt(_SC_OPEN_MAX)), 65_536))
    return (STDERR_FILENO + 1..<end).filter { fcntl($0, F_GETFD) == 0 }
  }

  /// Returns whether the program can be run, and otherwise says so on standard error.
  func checkExecutable() -> Bool {
    guard !isExecutable else { return true }
    Diagnostics.fail("“\(commandLine[0])” is no program that can be run")
    return false
  }

  /// Whether the program is executable, searching `PATH` as a shell does.
  private var isExecutable: Bool {
    let name = String(decoding: commandLine[0].bytes, as: UTF8.self)
    let searchPath = getenv("PATH").map { String(cString: $0) } ?? "/bin:/usr/bin"
    let folders = searchPath.split(separator: ":", omittingEmptySubsequences: false)
    let prefixes = name.contains("/") ? [""] : folders.map { $0.isEmpty ? "" : "\($0)/" }
    return prefixes.contains {
      access(Self.cString(Array($0.utf8) + commandLine[0].bytes), X_OK) == 0
    }
  }

  /// Runs the program with this process's standard input and output.
  ///
  /// Cancelling the task stops the program.
  func run() async throws -> Outcome {
    // The program has its own session, so nothing would keep it from taking the shell's keystrokes.
    let isInBackground = ![-1, getpgrp()].contains(tcgetpgrp(STDIN_FILENO))
    let input = try File(isInBackground ? open("/dev/null", O_RDONLY) : dup(STDIN_FILENO))
    defer { withExtendedLifetime(input) {} }
    return try await run(on: (input.descriptor, STDOUT_FILENO, STDERR_FILENO))
  }

  /// Runs the program on `input`, with this process's standard output.
  func run(input: [UInt8]) async throws -> Outcome {
    let file = try File(grapevine_memory_file(input, input.count))
    defer { withExtendedLifetime(file) {} }
    return try await run(
      on: (file.descriptor, OutputRelay.standardOutput, OutputRelay.standardError)
    )
  }

  /// Runs the program on `input`, and collects its output until that exceeds `outputLimit` bytes.
  func run(input: [UInt8], outputLimit: Int, as use: OutputUse = .answer) async throws -> Outcome {
    let file = try File(grapevine_memory_file(input, input.count))
    var (reader, writer): (File, File?) = try File.pair(pipe)
    defer { withExtendedLifetime(file) {} }
    let output = writer?.descriptor ?? -1
    let errors = use == .reason ? output : OutputRelay.standardError
    return try await run(on: (file.descriptor, output, errors)) {
      writer = nil
    } collect: { [reader] control in
      var output: [UInt8] = []
      while let bytes = reader.read() {
        if output.count <= outputLimit { output += bytes }
        if output.count > outputLimit, use == .answer { control.killCommand() }
      }
      return output
    }
  }

  /// Sends a signal to the program's first process, if it runs.
  func signal(_ number: CInt) {
    running.withLock { $0 }?.send(grapevine_first_signal - Int64(number))
  }

  /// Kills the program if it runs, and blocks until all its processes have ended.
  func kill() {
    running.withLock { $0 }?.killCommand()
    running.wait { $0 == nil ? () : nil }
  }

  private func run(
    on files: (CInt, CInt, CInt),
    didStart: () -> Void = {},
    collect: @escaping @Sendable (_ control: File) -> [UInt8] = { _ in [] }
  ) async throws -> Outcome {
    try Task.checkCancellation()
    var lifeline: (reader: File, writer: File?) = try File.pair(pipe)
    defer { withExtendedLifetime(lifeline.reader) { lifeline.writer = nil } }
    let (control, supervisor) = try start(on: files, lifeline: lifeline.reader)
    running.withLock { $0 = control }
    defer { running.withLockNotifying { $0 = nil } }
    didStart()
    // The task is unstructured, because a cancelled program needs its lease until it has stopped.
    let forwarder = lease.map { lease in
      Task {
        for await end in lease.renewals { control.send(Int64(end.nanoseconds)) }
        control.send(grapevine_end_lease)
      }
    }
    defer { forwarder?.cancel() }
    return try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { continuation in
        do {
          try NativeThread.start(name: "child") {
            continuation.resume(returning: Self.wait(supervisor, control, output: collect(control)))
          }
        } catch {
          control.killCommand()
          _ = Self.wait(supervisor, control, output: [])
          continuation.resume(throwing: error)
        }
      }
    } onCancel: {
      control.send(grapevine_stop)
    }
  }

  private func start(on files: (CInt, CInt, CInt), lifeline: File) throws -> (
    control: File, supervisor: pid_t
  ) {
    let (control, childEnd) = try File.pair {
      socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue), 0, $0)
    }
    let arguments = commandLine.map { strdup(Self.cString($0.bytes)) } + [nil]
    let environment = environment.map { strdup(Self.cString($0)) } + [nil]
    defer { for text in arguments + environment { free(text) } }
    let kept = (inheritedFiles + [childEnd.descriptor, lifeline.descriptor]).sorted() + [-1]
    let command = grapevine_command(
      standard_files: files,
      control: childEnd.descriptor,
      lifeline: lifeline.descriptor,
      stop_nanoseconds: Int64(stopTimeout.wholeNanoseconds),
      lease_end: lease.map { Int64($0.end.nanoseconds) } ?? .max,
      lease_stop_nanoseconds: Int64(lease?.stopPeriod.wholeNanoseconds ?? 0)
    )
    let supervisor = withExtendedLifetime(childEnd) {
      grapevine_supervise([command], arguments, environment, kept)
    }
    guard supervisor > 0 else { throw CommandError(action: "run", path: "\(commandLine[0])") }
    return (control, supervisor)
  }

  private var environment: [[UInt8]] {
    let hidden = OptionVariables.ofOneProcess.union(variables.keys).union(hiddenVariables)
    // Replace zero bytes. They would truncate a value, so two different values could look equal.
    return OptionVariables.environment.filter { !hidden.contains("\($0.parts.name)") }.map(\.bytes)
      + variables.map { Array("\($0)=\($1.replacing("\0", with: "\u{fffd}"))".utf8) }
  }

  private static func cString(_ bytes: [UInt8]) -> [CChar] {
    bytes.map(CChar.init(bitPattern:)) + [0]
  }

  private static func wait(_ process: pid_t, _ control: File, output: [UInt8]) -> Outcome {
    var (status, reports): (CInt, [UInt8]) = (0, [])
    while waitpid(process, &status, 0) < 0 && errno == EINTR {}
    // If that process was killed, its partner must still end the program.
    control.killCommand()
    while let bytes = control.read() { reports += bytes }
    status = status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F
    return Outcome(
      status: status,
      output: output,
      hasLostLease: reports.contains(grapevine_lease_ended),
      hadLeftovers: reports.contains(grapevine_leftovers_killed)
    )
  }
}

extension File {
  /// Sends a control message to the supervisor without blocking.
  fileprivate func send(_ message: Int64) {
    let flags = CInt(MSG_NOSIGNAL | MSG_DONTWAIT)
    _ = Glibc.send(descriptor, [message], MemoryLayout<Int64>.size, flags)
  }

  fileprivate func killCommand() { shutdown(descriptor, CInt(SHUT_WR)) }
}
