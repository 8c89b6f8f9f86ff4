internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// Another program that runs beside this one, and is killed when nobody holds this any more.
///
/// One that is this program too ends with this one, however that ends, if its environment has
/// ``ParentProcess/setting``: with the thread that started it, in truth, which is to outlive it.
final class ChildProgram {
  private let folder: TemporaryFolder
  private var process: pid_t = 0
  private var isRunning = false

  /// Starts the program at the path that the first word is.
  init(_ words: [String], environment: [String] = ChildProgram.environment()) throws {
    folder = try TemporaryFolder()
    let output = "\(folder.path)/output"
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    let flags = O_WRONLY | O_CREAT | O_TRUNC
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, output, flags, 0o600)
    posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    // Signals that this process waits for are not to be lost on the other.
    var blocked = sigset_t()
    sigemptyset(&blocked)
    posix_spawnattr_setsigmask(&attributes, &blocked)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
    var arguments = words.map { strdup($0) } + [nil]
    var settings = environment.map { strdup($0) } + [nil]
    defer { for text in arguments + settings { free(text) } }
    let code = posix_spawn(&process, words[0], &actions, &attributes, &arguments, &settings)
    guard code == 0 else {
      throw CommandError("can't start \(words[0]): \(String(cString: strerror(code)))")
    }
    isRunning = true
  }

  deinit { kill() }

  /// The number by which the system knows the process.
  var number: Int { Int(process) }

  /// What it has printed so far, errors included.
  var output: String { (try? readFile("\(folder.path)/output")) ?? "" }
  var lines: [String] { output.split(separator: "\n").map(String.init) }

  /// How many files the process has open.
  var descriptorCount: Int {
    guard let folder = opendir("/proc/\(process)/fd") else { return 0 }
    defer { closedir(folder) }
    // The folder also lists itself and its parent.
    return sequence(state: folder) { readdir($0) }.count { _ in true } - 2
  }

  func send(_ signal: CInt) {
    if isRunning { Glibc.kill(process, signal) }
  }

  /// Ends the process as kill -9 does.
  func kill() {
    if isRunning, Glibc.kill(process, SIGKILL) == 0 { _ = wait() }
  }

  /// Waits for the end of the program; its exit status, or 128 and the signal that ended it.
  func wait() -> CInt {
    precondition(isRunning, "process \(process) was waited for before")
    isRunning = false
    var status: CInt = 0
    while waitpid(process, &status, 0) < 0 && errno == EINTR {}
    let signal = status & 0x7F
    return signal == 0 ? status >> 8 & 0xFF : 128 + signal
  }

  /// What a child that is `eval` too needs of this process's environment: some variables, and a
  /// word that it is to end with this process.
  static func environment() -> [String] {
    ["LD_LIBRARY_PATH", "VALGRIND_LIB"]
      .compactMap { (name: String) in getenv(name).map { "\(name)=\(String(cString: $0))" } }
      + [ParentProcess.setting]
  }

  /// The program `name` on the search path of this process; nil if there is none.
  static func find(_ name: String) -> String? {
    guard let path = getenv("PATH") else { return nil }
    return String(cString: path).split(separator: ":")
      .map { "\($0)/\(name)" }
      .first { access($0, X_OK) == 0 }
  }
}
