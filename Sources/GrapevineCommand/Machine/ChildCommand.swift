internal import CGrapevineChild
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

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
  }

  /// Whether the program is executable, searching `PATH` as a shell does.
  var isExecutable: Bool {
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
    try await run(input: STDIN_FILENO, output: STDOUT_FILENO) { _ in [] }
  }

  /// Runs the program on `input`, and kills it once its output exceeds `outputLimit` bytes.
  func run(input: [UInt8], outputLimit: Int) async throws -> Outcome {
    let file = try File(grapevine_memory_file(input, input.count))
    var (reader, writer): (File, File?) = try File.pair(pipe)
    defer { withExtendedLifetime(file) {} }
    return try await run(input: file.descriptor, output: writer?.descriptor ?? -1) {
      writer = nil
    } collect: { [reader] control in
      var (output, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
      while output.count <= outputLimit {
        let count = read(reader.descriptor, &buffer, buffer.count)
        guard count > 0 || (count < 0 && errno == EINTR) else { return output }
        output += buffer[..<max(0, count)]
      }
      shutdown(control.descriptor, CInt(SHUT_WR))
      return output
    }
  }

  private func run(
    input: CInt,
    output: CInt,
    didStart: () -> Void = {},
    collect: @escaping @Sendable (_ control: File) -> [UInt8]
  ) async throws -> Outcome {
    try Task.checkCancellation()
    let lifeline: (reader: File, writer: File) = try File.pair(pipe)
    defer { withExtendedLifetime(lifeline) {} }
    let (control, supervisor) = try start(input: input, output: output, lifeline: lifeline.reader)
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
          try WorkerThread {
            let output = collect(control)
            let status = Self.wait(supervisor)
            let outcome = Outcome(status: status, output: output, hasLostLease: control.hasInput)
            continuation.resume(returning: outcome)
          }
          .detach()
        } catch {
          shutdown(control.descriptor, CInt(SHUT_WR))
          _ = Self.wait(supervisor)
          continuation.resume(throwing: error)
        }
      }
    } onCancel: {
      control.send(grapevine_stop)
    }
  }

  private func start(input: CInt, output: CInt, lifeline: File) throws -> (
    control: File, supervisor: pid_t
  ) {
    let (control, childEnd) = try File.pair {
      socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue), 0, $0)
    }
    let arguments = commandLine.map { strdup(Self.cString($0.bytes)) } + [nil]
    let environment = environment.map { strdup(Self.cString($0)) } + [nil]
    defer { for text in arguments + environment { free(text) } }
    let supervisor = arguments.withUnsafeBufferPointer { arguments in
      environment.withUnsafeBufferPointer { environment in
        var command = grapevine_command(
          arguments: arguments.baseAddress,
          environment: environment.baseAddress,
          input: input,
          output: output,
          control: childEnd.descriptor,
          lifeline: lifeline.descriptor,
          stop_nanoseconds: Int64(stopTimeout.wholeNanoseconds),
          lease_end: lease.map { Int64($0.end.nanoseconds) } ?? .max,
          lease_stop_nanoseconds: Int64(lease?.stopPeriod.wholeNanoseconds ?? 0)
        )
        return withExtendedLifetime(childEnd) { grapevine_supervise(&command) }
      }
    }
    guard supervisor > 0 else { throw CommandError(action: "run", path: "\(commandLine[0])") }
    return (control, supervisor)
  }

  private var environment: [[UInt8]] {
    let inherited = (0...).lazy.map { environ[$0] }.prefix { $0 != nil }.compactMap(\.self)
      .map { Argument(bytes: UnsafeRawBufferPointer(start: $0, count: strlen($0))) }
    // Replace zero bytes. They would truncate a value, so two different values could look equal.
    return Array(inherited).filter { variables["\($0.parts.name)"] == nil }.map(\.bytes)
      + variables.map { Array("\($0)=\($1.replacing("\0", with: "\u{fffd}"))".utf8) }
  }

  private static func cString(_ bytes: [UInt8]) -> [CChar] {
    bytes.map(CChar.init(bitPattern:)) + [0]
  }

  private static func wait(_ process: pid_t) -> CInt {
    var status: CInt = 0
    while waitpid(process, &status, 0) < 0 && errno == EINTR {}
    return status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F
  }
}

/// A file descriptor that is closed when its last reference is released.
private final class File: Sendable {
  let descriptor: CInt

  init(_ descriptor: CInt) throws {
    guard descriptor >= 0 else {
      throw CommandError("can't start a command: \(String(cString: strerror(errno)))")
    }
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  /// Sends a control message to the supervisor without blocking.
  func send(_ message: Int64) {
    _ = Glibc.send(
      descriptor,
      [message],
      MemoryLayout<Int64>.size,
      CInt(MSG_NOSIGNAL | MSG_DONTWAIT)
    )
  }

  var hasInput: Bool {
    var byte: UInt8 = 0
    return recv(descriptor, &byte, 1, CInt(MSG_PEEK | MSG_DONTWAIT)) == 1
  }

  static func pair(_ open: (UnsafeMutablePointer<CInt>) -> CInt) throws -> (File, File) {
    var ends: [CInt] = [-1, -1]
    _ = open(&ends)
    return try (File(ends[0]), File(ends[1]))
  }
}
