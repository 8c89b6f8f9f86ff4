import TestSupport
import Glibc
import GrapevineTransport

@testable import GrapevineCommandLine

/// Runs the built `grapevine node` in a child process, types commands into it and reads its output.
///
/// The process is killed when this object is deinitialized.
final class NodeTerminal: Sendable {
  /// The process's standard input.
  enum Input {
    case typed
    case empty
    case closed
  }

  /// How much of the process's output is read.
  enum Reader {
    /// A terminal shows all of it.
    case toTheEnd
    /// All of it goes to a pipe.
    case log
    case firstLine
    case nobody
  }

  private struct State {
    var output = ""
    var errors = ""
    var status: CInt?
  }

  /// The default settings, with which no stall gets a member declared down or ends a join.
  private static let defaults = ["GRAPEVINE_INTERVAL=30s", "GRAPEVINE_JOIN_TIMEOUT=300s"]

  let arguments: [Argument]
  private let process: pid_t
  private let input: CInt
  /// The read end of the output pipe, if the reader is `.nobody`.
  private let unread: CInt?
  private let state: Locked<State>

  /// Starts `grapevine node` with `arguments`, whose bytes need not be UTF-8.
  init(
    of arguments: [Argument],
    input: Input = .typed,
    reader: Reader = .toTheEnd
  ) throws {
    self.arguments = arguments
    let (typed, told) = (try Pipe(.sockets), try Pipe(.plain))
    let printed = try Pipe(reader == .toTheEnd ? .terminal : .plain)
    let empty = open("/dev/null", O_RDONLY | O_CLOEXEC)
    defer { for end in [empty, typed.read, printed.write, told.write] { close(end) } }
    let source: CInt? = input == .typed ? typed.read : input == .empty ? empty : nil
    let process = try spawn(
      ([Argument(builtProgram("grapevine")), "node"] + arguments).map(\.bytes),
      files: [source, printed.write, told.write],
      // The process exits while its node is still alive, and the leak sanitizer would report
      // objects that Swift reaches through weak references.
      variables: ["ASAN_OPTIONS=detect_leaks=0"] + Self.defaults
    )
    self.process = process
    self.input = typed.write
    let state = Locked(State())
    self.state = state
    try NativeThread.start(name: "errors") {
      Self.read(told.read) { text in state.withLockNotifying { $0.errors += text } }
      close(told.read)
      try? NativeThread.start(name: "ending") { Self.awaitEnd(of: process, state) }
    }
    guard reader != .nobody else {
      unread = printed.read
      return
    }
    unread = nil
    try NativeThread.start(name: "output") {
      Self.read(printed.read, atMost: reader == .firstLine ? 1 : .max) { text in
        state.withLockNotifying { $0.output += text }
      }
      close(printed.read)
    }
  }

  convenience init(
    _ arguments: [String],
    input: Input = .typed,
    reader: Reader = .toTheEnd
  ) throws {
    try self.init(of: arguments.map { Argument($0) }, input: input, reader: reader)
  }

  convenience init(_ arguments: String..., reader: Reader = .toTheEnd) throws {
    try self.init(arguments, reader: reader)
  }

  deinit {
    signal(SIGKILL)
    close(input)
    if let unread { close(unread) }
  }
}

extension NodeTerminal {
  struct Failure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) {
      self.description = description
    }
  }

  /// The process ID.
  var number: Int { Int(process) }

  /// The lines printed so far, without their timestamps.
  var lines: [String] { state.withLock { Self.lines(of: $0.output) } }

  /// The raw output so far.
  var output: String { state.withLock { $0.output } }

  var errors: String { state.withLock { $0.errors } }

  /// The arguments, exit status, output and errors, for failure messages.
  var transcript: String {
    state.withLock { "\(arguments): \($0.status ?? -1)\n\($0.output)\n\($0.errors)" }
  }

  func type(_ line: String) {
    type(Array("\(line)\n".utf8))
  }

  func type(_ bytes: [UInt8]) {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { send(input, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL)) }
      guard count > 0 || errno == EINTR else { return }
      rest = rest.dropFirst(max(count, 0))
    }
  }

  /// Waits for a line that begins with `start` after its timestamp, skipping the first `count`
  /// lines.
  @discardableResult
  func line(_ start: String, after count: Int = 0) async throws -> String {
    try await wait("“\(start)”") { state in
      Self.lines(of: state.output).dropFirst(count).first { $0.hasPrefix(start) }
    }
  }

  /// Waits for a line with `text` in it.
  func line(containing text: String) async throws {
    _ = try await wait("“\(text)”") { state in
      Self.lines(of: state.output).first { $0.contains(text) }
    }
  }

  /// Waits until the node would detect the exit of its only peer, which takes two intervals.
  func waitForLivenessConnection() async throws {
    while !output.contains("grapevine_liveness_connections 1") {
      type("prometheus")
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  /// Waits for the node to start, and returns its address.
  func address() async throws -> String {
    let line = try await line("started")
    let place = line.split(separator: " ").drop { $0 != "at" }.dropFirst().first
    return place.map { String($0.prefix { $0 != "," }) } ?? ""
  }

  /// Waits for the exit status, which is 256 plus the signal's number if a signal killed the
  /// process.
  func status() async throws -> CInt {
    try await wait("the end") { $0.status }
  }

  var hasEnded: Bool { state.withLock { $0.status != nil } }

  func signal(_ number: CInt) {
    state.withLock { state in
      if state.status == nil { kill(process, number) }
    }
  }

  /// Stops the process; when this returns, none of its threads runs.
  func stop() {
    signal(SIGSTOP)
    var info = siginfo_t()
    while waitid(P_PID, id_t(process), &info, WSTOPPED | WNOWAIT) != 0, !hasEnded {}
  }

  /// The path of the process's descriptor 0.
  var firstFile: String {
    var path = [CChar](repeating: 0, count: Int(PATH_MAX))
    let count = readlink("/proc/\(process)/fd/0", &path, path.count)
    return String(decoding: path.prefix(max(0, count)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// The number of unread bytes in the output pipe.
  var unreadSize: Int {
    var count: CInt = 0
    guard let unread, ioctl(unread, UInt(FIONREAD), &count) == 0 else { return 0 }
    return Int(count)
  }

  /// The processor time that the process has used so far.
  var processorTime: Duration {
    var clock: clockid_t = 0
    var time = timespec()
    guard clock_getcpuclockid(process, &clock) == 0, clock_gettime(clock, &time) == 0 else {
      return .zero
    }
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
  }

  /// Splits the output into lines, strips their timestamps and collapses runs of spaces.
  private static func lines(of output: String) -> [String] {
    output.split(separator: "\n").map { line in
      let words = line.split(separator: " ")
      let hasTime = words.first.flatMap { Double($0) } != nil
      return words.dropFirst(hasTime ? 1 : 0).joined(separator: " ")
    }
  }

  private func wait<Result: Sendable>(
    _ what: String,
    _ body: @escaping @Sendable (State) -> Result?
  ) async throws -> Result {
    let state = state
    let result = try await BlockingThread.run {
      state.wait(atMost: .seconds(120)) { body($0) }
    }
    guard let result else { throw Failure("\(what) did not come:\n\(transcript)") }
    return result
  }
}

extension NodeTerminal {
  private struct Pipe {
    let read: CInt
    let write: CInt

    enum Kind {
      case plain
      /// A socket can be written without SIGPIPE after its reader exits.
      case sockets
      case terminal
    }

    init(_ kind: Kind) throws {
      var (ends, raw): ([CInt], termios) = ([-1, -1], termios())
      cfmakeraw(&raw)
      let result = ends.withUnsafeMutableBufferPointer { ends in
        switch kind {
        case .plain: pipe(ends.baseAddress)
        case .sockets: socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue), 0, ends.baseAddress)
        case .terminal: openpty(ends.baseAddress, ends.baseAddress?.successor(), nil, &raw, nil)
        }
      }
      guard result == 0 else { throw Failure("no pipe can be opened") }
      for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
      (read, write) = (ends[0], ends[1])
    }
  }

  private static func read(
    _ descriptor: CInt,
    atMost limit: Int = .max,
    _ body: (String) -> Void
  ) {
    var lineCount = 0
    var buffer = [UInt8](repeating: 0, count: 65_536)
    var rest: [UInt8] = []
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      guard count > 0 else { return }
      rest += buffer[..<count]
      // Decode only complete lines, so that no UTF-8 sequence is split.
      guard let end = rest.lastIndex(of: UInt8(ascii: "\n")) else { continue }
      lineCount += rest[...end].count { $0 == UInt8(ascii: "\n") }
      body(String(decoding: rest[...end], as: UTF8.self))
      rest.removeSubrange(...end)
      guard lineCount < limit else { return }
    }
  }

  private static func awaitEnd(of process: pid_t, _ state: Locked<State>) {
    var info = siginfo_t()
    // Reap the process only under the lock, so that `signal` can't hit a reused process ID.
    while waitid(P_PID, id_t(process), &info, WEXITED | WNOWAIT) != 0 {}
    state.withLockNotifying { state in
      var status: CInt = 0
      waitpid(process, &status, 0)
      state.status = status & 0x7F == 0 ? status >> 8 & 0xFF : 256 + status & 0x7F
    }
  }
}
