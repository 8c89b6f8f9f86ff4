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
