internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// A child process that is killed when this object is deinitialized.
///
/// A child `eval` process with ``ParentProcess/environmentEntry`` in its environment also dies with
/// this process, no matter how this process exits. More precisely, the child dies when the thread
/// that started it exits, so that thread must outlive the child.
final class ChildProgram {
  private let folder: TemporaryFolder
  private var process: pid_t = 0
  private var isRunning = false
  /// The socket that leads to the standard input of the child, if it has one.
  private var input: CInt?

  /// Starts the executable at `words[0]`, with `words` as its argument vector.
  init(
    _ words: [String],
    environment: [String] = ChildProgram.environment(),
    hasInput: Bool = false
  ) throws {
    folder = try TemporaryFolder()
    let output = "\(folder.path)/output"
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    let flags = O_WRONLY | O_CREAT | O_TRUNC
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, output, flags, 0o600)
    posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
    // Unlike a pipe, a socket can be written without the risk of SIGPIPE.
    var ends: [CInt] = [-1, -1]
    if hasInput {
      let type = CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
      guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
        throw CommandError(action: "make an input for", path: words[0])
      }
      input = ends[0]
      posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO)
    }
    defer { if hasInput { close(ends[1]) } }
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    // Clear the child's signal mask. It would inherit the signals that this process has blocked.
    var blocked = sigset_t()
    sigemptyset(&blocked)
    posix_spawnattr_setsigmask(&attributes, &blocked)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
    var arguments = words.map { strdup($0) } + [nil]
    var variables = environment.map { strdup($0) } + [nil]
    defer { for text in arguments + variables { free(text) } }
    let code = posix_spawn(&process, words[0], &actions, &attributes, &arguments, &variables)
    guard code == 0 else {
      throw CommandError("can't start \(words[0]): \(String(cString: strerror(code)))")
    }
    isRunning = true
  }

  deinit {
    kill()
    if let input { close(input) }
  }

  /// Starts any program with an input, and makes it die with this thread even if it is stopped.
  static func tethered(_ words: [String], environment: [String] = ChildProgram.environment()) throws
    -> ChildProgram
  {
    guard let setpriv = find("setpriv") else {
      throw CommandError("setpriv is missing (Debian: util-linux)")
    }
    let prefix = [setpriv, "--pdeathsig", "KILL"]
    return try ChildProgram(prefix + words, environment: environment, hasInput: true)
  }

  /// The process ID.
  var pid: Int { Int(process) }

  /// The child's standard output and standard error so far.
  var output: String { (try? readFile("\(folder.path)/output")) ?? "" }
  var lines: [String] { output.split(separator: "\n").map(String.init) }

  /// The number of file descriptors that the child has open.
  var descriptorCount: Int {
    guard let folder = opendir("/proc/\(process)/fd") else { return 0 }
    defer { closedir(folder) }
    // Subtract the entries `.` and `..`.
    return sequence(state: folder) { readdir($0) }.count { _ in true } - 2
  }

  /// Writes a short line to the child's input; a child that has exited ignores it.
  func write(_ line: String) {
    guard let input else { preconditionFailure("process \(process) has no input") }
    Glibc.send(input, line + "\n", line.utf8.count + 1, CInt(MSG_NOSIGNAL))
  }

  func send(_ signal: CInt) {
    if isRunning { Glibc.kill(process, signal) }
  }

  /// Kills the process with SIGKILL, and waits for it to exit.
  func kill() {
    if isRunning, Glibc.kill(process, SIGKILL) == 0 { _ = wait() }
  }

  /// Waits for the process to exit, and returns its exit status or 128 plus the signal number.
  func wait() -> CInt {
    precondition(isRunning, "process \(process) was waited for before")
    isRunning = false
    var status: CInt = 0
    while waitpid(process, &status, 0) < 0 && errno == EINTR {}
    let signal = status & 0x7F
    return signal == 0 ? status >> 8 & 0xFF : 128 + signal
  }

  /// Returns the environment for a child `eval` process.
  ///
  /// It contains the library paths of this process, and the entry that makes the child exit with
  /// its parent.
  static func environment() -> [String] {
    inherited(["LD_LIBRARY_PATH", "VALGRIND_LIB"]) + [ParentProcess.environmentEntry]
  }

  /// Returns the named entries of this process's environment.
  static func inherited(_ names: [String]) -> [String] {
    names.compactMap { name in getenv(name).map { "\(name)=\(String(cString: $0))" } }
  }

  /// Returns the path of the executable `name` in `PATH`, or nil if it isn't found.
  static func find(_ name: String) -> String? {
    guard let path = getenv("PATH") else { return nil }
    return String(cString: path).split(separator: ":")
      .map { "\($0)/\(name)" }
      .first { access($0, X_OK) == 0 }
  }
}
