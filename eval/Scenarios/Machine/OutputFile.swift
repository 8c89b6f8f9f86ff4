internal import Glibc
package import GrapevineCommandLine

/// A file that is opened before a long measurement and written after it.
package struct OutputFile: ~Copyable {
  private let path: String
  private let descriptor: CInt

  /// Opens or creates the file.
  ///
  /// By default the file is truncated, so that old content isn't mistaken for a result if the run
  /// fails.
  ///
  /// The path `-` means standard output. The program's other output then goes to standard error.
  package init(path: String, truncate: Bool = true, mode: UInt32 = 0o644) throws {
    let flags = O_WRONLY | O_CREAT | O_CLOEXEC | (truncate ? O_TRUNC : 0)
    let descriptor =
      path == "-" ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : open(path, flags, mode)
    guard descriptor >= 0 else { throw CommandError(action: "open", path: path) }
    if path == "-" { dup2(STDERR_FILENO, STDOUT_FILENO) }
    self.path = path
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  package func write(_ text: String) throws { try write(Array(text.utf8)) }

  /// Replaces the file's content with `bytes`.
  package func write(_ bytes: [UInt8]) throws {
    // Ignore a failure: a pipe or a terminal can't be truncated, and doesn't need to be.
    if path != "-" { _ = ftruncate(descriptor, 0) }
    if writeAll(descriptor, bytes) != nil { throw CommandError(action: "write", path: path) }
  }
}

/// Standard error, for diagnostics and progress.
package enum StandardError {
  package static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

  package static func write(_ text: String) {
    // Ignore a failure: there is nowhere left to report it.
    _ = writeAll(STDERR_FILENO, Array(text.utf8))
  }
}

extension StandardOutput {
  package static func write(lines: [String]) { write(lines.joined(separator: "\n") + "\n") }
}
