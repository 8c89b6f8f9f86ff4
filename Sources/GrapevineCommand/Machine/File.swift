internal import Glibc
internal import GrapevineCommandLine

/// A file descriptor that is closed when its last reference is released.
final class File: Sendable {
  let descriptor: CInt

  /// Takes the result of a call that opens a file.
  init(_ descriptor: CInt) throws {
    guard descriptor >= 0 else {
      throw CommandError("can't open a file descriptor: \(String(cString: strerror(errno)))")
    }
    self.descriptor = descriptor
  }

  deinit { close(descriptor) }

  static func pair(_ open: (UnsafeMutablePointer<CInt>) -> CInt) throws -> (File, File) {
    var ends: [CInt] = [-1, -1]
    _ = open(&ends)
    return try (File(ends[0]), File(ends[1]))
  }

  /// Waits for the next bytes; returns nil at the end, or after an error or a timeout.
  func read() -> ArraySlice<UInt8>? {
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while true {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      guard count < 0, errno == EINTR else { return count > 0 ? buffer[..<count] : nil }
    }
  }

  /// Writes all bytes; returns `errno` after an error, or `EAGAIN` after a socket's timeout.
  func write(_ bytes: [UInt8]) -> CInt? {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
      if count < 0, errno != EINTR { return errno }
      rest = rest.dropFirst(max(0, count))
    }
    return nil
  }

  /// Sends a short message on a socket, unless that would block.
  func offer(_ text: String) {
    _ = Glibc.send(descriptor, text, text.utf8.count, CInt(MSG_NOSIGNAL | MSG_DONTWAIT))
  }

  /// Waits for `events`, an error or a closed peer; returns false if the time is up first.
  @discardableResult
  static func wait(for events: CInt = 0, on descriptor: CInt, atMost limit: Duration? = nil) -> Bool
  {
    var file = pollfd(fd: descriptor, events: Int16(events), revents: 0)
    while true {
      let count = poll(&file, 1, limit.map { CInt($0.milliseconds) } ?? -1)
      guard count < 0, errno == EINTR else { return count > 0 }
    }
  }
}
