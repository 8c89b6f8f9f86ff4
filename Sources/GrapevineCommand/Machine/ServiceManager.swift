internal import Glibc
internal import Grapevine

/// Talks to systemd, as sd_notify(3) and sd-daemon(3) describe.
enum ServiceManager {
  static let variable: String = "NOTIFY_SOCKET"

  /// Whether this process is the main process of a service.
  static var isMainProcess: Bool {
    value(of: variable) != nil || value(of: "SYSTEMD_EXEC_PID") == "\(getpid())"
  }

  /// The standard descriptors that lead to the journal.
  private static let journal: [CInt] = [STDOUT_FILENO, STDERR_FILENO].filter {
    var info = stat()
    return fstat($0, &info) == 0 && value(of: "JOURNAL_STREAM") == "\(info.st_dev):\(info.st_ino)"
  }

  private static func value(of name: String) -> String? { getenv(name).map { String(cString: $0) } }

  /// Puts the priority before each line, if the descriptor leads to the journal.
  static func marked(_ lines: String, as level: LogLevel, for descriptor: CInt) -> String {
    guard level > .info, journal.contains(descriptor) else { return lines }
    let priority = level == .error ? LOG_ERR : LOG_WARNING
    return lines.split(separator: "\n").map { "<\(priority)>\($0)\n" }.joined()
  }

  /// Sends a state such as `READY=1`; does nothing without a service manager.
  static func notify(_ state: String) {
    guard let name = value(of: variable),
      let socket = try? UnixAddress.makeSocket(SOCK_DGRAM),
      UnixAddress(path: name.hasPrefix("@") ? "\0\(name.dropFirst())" : name).connect(socket)
        == nil,
      File.wait(for: POLLOUT, on: socket.descriptor, atMost: .seconds(1))
    else { return }
    socket.offer(state)
  }
}
