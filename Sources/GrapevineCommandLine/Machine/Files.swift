internal import Glibc
internal import GrapevineCore

extension CommandError {
  /// Says why the last system call on a file failed.
  package init(action: String, path: String) {
    let reason = String(cString: strerror(errno))
    self.init("can't \(action) “\(path)”: \(reason)".printable)
  }
}

/// A file that is opened before a long measurement and written after it.
package struct OutputFile: ~Copyable {
  private let path: String
  private let descriptor: CInt

  /// Opens or creates the file; emptied, it can't pass for the result of a run that fails.
  package init(path: String, emptied: Bool = true, mode: UInt32 = 0o644) throws {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | (emptied ? O_TRUNC : 0), mode)
    guard descriptor >= 0 else { throw CommandError(action: "open", path: path) }
    self.path = path
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  package func write(_ text: String) throws { try write(Array(text.utf8)) }

  /// Makes `bytes` the content of the file.
  package func write(_ bytes: [UInt8]) throws {
    // A pipe or a terminal can't be truncated, and doesn't need to be.
    _ = ftruncate(descriptor, 0)
    if writeAll(descriptor, bytes) != nil { throw CommandError(action: "write", path: path) }
  }
}

/// What goes to people, not into results.
package enum StandardError {
  package static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

  package static func write(_ text: String) {
    // Nobody is left to be told if this fails.
    _ = writeAll(STDERR_FILENO, Array(text.utf8))
  }
}

/// Where results go.
package enum StandardOutput {
  /// Writes to who may read no more, which does not end the process; false if that is so.
  ///
  /// What a full disk does not take is lost.
  @discardableResult
  package static func write(_ text: String) -> Bool {
    writeAll(STDOUT_FILENO, Array(text.utf8)) != EPIPE
  }

  /// Writes bytes of which none may be lost, or throws; false if nobody reads any more.
  package static func write(all bytes: [UInt8]) throws -> Bool {
    guard let code = writeAll(STDOUT_FILENO, bytes) else { return true }
    guard code == EPIPE else { throw CommandError(action: "write", path: "/dev/stdout") }
    return false
  }

  package static func write(lines: [String]) { write(lines.joined(separator: "\n") + "\n") }
}

/// Where commands come from.
package enum StandardInput {
  package static var isTerminal: Bool { isatty(STDIN_FILENO) == 1 }

  /// What there was to read.
  package enum Outcome: Equatable {
    case bytes(ArraySlice<UInt8>)
    case nothing
    /// Only the processes in the foreground of the terminal may read.
    case notForThisProcess
    case end
  }

  /// Reads what is there; it waits only where nothing has been said to be there.
  package static func read() -> Outcome {
    var buffer = [UInt8](repeating: 0, count: 65_536)
    let count = Glibc.read(STDIN_FILENO, &buffer, buffer.count)
    guard count < 0 else { return count == 0 ? .end : .bytes(buffer[..<count]) }
    switch errno {
    case EINTR, EAGAIN: return .nothing
    case EIO where isTerminal: return .notForThisProcess
    default: return .end
    }
  }

  /// Reads until the input ends, or has brought `limit` bytes or more.
  package static func readToEnd(atMost limit: Int) throws -> [UInt8] {
    try readAll(STDIN_FILENO, path: "/dev/stdin", atMost: limit)
  }
}

/// Writes all bytes; returns the error number, or nil when done.
private func writeAll(_ descriptor: CInt, _ bytes: [UInt8]) -> CInt? {
  var offset = 0
  while offset < bytes.count {
    let count = bytes[offset...].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
    if count < 0 && errno == EINTR { continue }
    if count < 0 && errno == EAGAIN {
      var room = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
      poll(&room, 1, -1)
      continue
    }
    guard count > 0 else { return errno }
    offset += count
  }
  return nil
}

/// Reads a file as a text.
package func readFile(_ path: String) throws -> String {
  String(decoding: try readBytes(path), as: UTF8.self)
}

/// Reads a file, or its start if it has more than `limit` bytes.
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
