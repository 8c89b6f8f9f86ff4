internal import Glibc
internal import Grapevine

/// Writes a command's warnings and errors to standard error, without blocking.
enum Diagnostics {
  static let warningPrefix: String = "grapevine: warning: "

  static func warn(_ text: String) { write("\(warningPrefix)\(text)\n", as: .warning) }

  static func fail(_ text: String) { write("grapevine: \(text)\n", as: .error) }

  /// Writes lines that a node has prepared for a command.
  static func relay(_ lines: String) {
    write(lines, as: lines.hasPrefix(warningPrefix) ? .warning : .info)
  }

  static func write(_ lines: String, as level: LogLevel) {
    OutputQueue.standardError.append(ServiceManager.marked(lines, as: level, for: STDERR_FILENO))
  }
}
