internal import CGrapevineChild
internal import Glibc
internal import GrapevineCommandLine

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

  struct Outcome: Sendable {
    /// The exit status, or 128 plus the signal that ended the program.
    let status: CInt
    let output: [UInt8]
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
  func run() async throws -> CInt {
    try await run(input: STDIN_FILENO, output: STDOUT_FILENO) { _ in [] }.status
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
    let (control, supervisor) = try start(input: input, output: output)
    didStart()
    return try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { continuation in
        do {
          try WorkerThread {
            let output = collect(control)
            continuation.resume(returning: Outcome(status: Self.wait(supervisor), output: output))
          }
          .detach()
        } catch {
          shutdown(control.descriptor, CInt(SHUT_WR))
          _ = Self.wait(supervisor)
          continuation.resume(throwing: error)
        }
      }
    } onCancel: {
      _ = send(control.descriptor, [UInt8(0)], 1, CInt(MSG_NOSIGNAL))
    }
  }

  private func start(input: CInt, output: CInt) throws -> (control: File, supervisor: pid_t) {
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
          stop_milliseconds: CInt(stopTimeout.milliseconds)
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

  static func pair(_ open: (UnsafeMutablePointer<CInt>) -> CInt) throws -> (File, File) {
    var ends: [CInt] = [-1, -1]
    _ = open(&ends)
    return try (File(ends[0]), File(ends[1]))
  }
}
