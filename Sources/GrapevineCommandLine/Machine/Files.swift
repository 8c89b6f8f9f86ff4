internal import Glibc
internal import GrapevineCore

/// Blocking I/O on files and the standard streams.
extension CommandError {
  /// Creates an error from `errno` after a failed system call on a file.
  package init(action: String, path: String) {
    let reason = String(cString: strerror(errno))
    self.init("can't \(action) “\(path)”: \(reason)".printable)
  }
}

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

/// Standard output, for results.
package enum StandardOutput {
  /// Writes `text`, and returns false if the reader has closed the pipe.
  ///
  /// Other errors, such as a full disk, silently drop the output.
  @discardableResult
  package static func write(_ text: String) -> Bool {
    writeAll(STDOUT_FILENO, Array(text.utf8)) != EPIPE
  }

  /// Writes all of `bytes`; returns false if the reader has closed the pipe, and throws on other
  /// errors.
  package static func write(all bytes: [UInt8]) throws -> Bool {
    guard let code = writeAll(STDOUT_FILENO, bytes) else { return true }
    guard code == EPIPE else { throw CommandError(action: "write", path: "/dev/stdout") }
    return false
  }

  package static func write(lines: [String]) { write(lines.joined(separator: "\n") + "\n") }
}

/// Standard input, for commands and payloads.
package enum StandardInput {
  package static var isTerminal: Bool { isatty(STDIN_FILENO) == 1 }

  /// The result of one read.
  package enum Outcome: Equatable {
    case bytes(ArraySlice<UInt8>)
    case nothing
    /// The process is in the background, and only the foreground job may read from the terminal.
    case inBackground
    case end
  }

  /// Reads the available bytes.
  ///
  /// The call can block unless poll(2) has reported the input as readable.
  package static func read() -> Outcome {
    var buffer = [UInt8](repeating: 0, count: 65_536)
    let count = Glibc.read(STDIN_FILENO, &buffer, buffer.count)
    guard count < 0 else { return count == 0 ? .end : .bytes(buffer[..<count]) }
    switch errno {
    case EINTR, EAGAIN: return .nothing
    case EIO where isTerminal: return .inBackground
    default: return .end
    }
  }

  /// Reads until the end of the input, or until at least `limit` bytes have been read.
  package static func readToEnd(atMost limit: Int) throws -> [UInt8] {
    try readAll(STDIN_FILENO, path: "/dev/stdin", atMost: limit)
  }
}

/// Writes all bytes; returns `errno` on failure, or nil on success.
package func writeAll(_ descriptor: CInt, _ bytes: [UInt8]) -> CInt? {
  var offset = 0
  while offset < bytes.count {
    let count = bytes[offset...].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
    if count < 0 && errno == EINTR { continue }
    if count < 0 && errno == EAGAIN {
      var writable = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
      poll(&writable, 1, -1)
      continue
    }
    guard count > 0 else { return errno }
    offset += count
  }
  return nil
}

extension String {
  /// Decodes a file that a user has written.
  package init(fileContent bytes: [UInt8]) throws {
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw CommandError("it is not UTF-8: it must be saved as UTF-8")
    }
    self = text
  }
}

/// Reads a file as UTF-8 text.
package func readFile(_ path: String) throws -> String {
  String(decoding: try readBytes(path), as: UTF8.self)
}

/// Reads a file, stopping early once at least `limit` bytes have been read.
package func readBytes(_ path: String, atMost limit: Int = .max) throws -> [UInt8] {
  let descriptor = open(path, O_RDONLY | O_CLOEXEC)
  guard descriptor >= 0 else { throw CommandError(action: "open", path: path) }
  defer { close(descriptor) }
  return try readAll(descriptor, path: path, atMost: limit)
}

private func readAll(_ descriptor: CInt, path: String, atMost limit: Int) throws -> [UInt8] {
  var content: [UInt8] = []
  var buffer = [UInt8](repeating: 0, count: 65_536)
  while content.count < limit {
    let count = buffer.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
    if count < 0 && errno == EINTR { continue }
    guard count >= 0 else { throw CommandError(action: "read", path: path) }
    guard count > 0 else { return content }
    content += buffer[..<count]
  }
  return content
}
