import Glibc
import GrapevineCore

/// Writes each log record as a line to standard error.
///
/// A line looks like `2026-12-19T19:12:21.007Z warning web-1: member is down member=web-2#7`. The
/// time is in UTC. Control characters, which another member's name or keys may contain, are
/// escaped: `\n`, `\u{1b}`.
public struct StandardErrorSink: LogSink {
  /// The lowest level that is written.
  public let minimumLevel: LogLevel
  private let descriptor: CInt

  /// Creates a sink for records of `minimumLevel` and above.
  public init(minimumLevel: LogLevel = .info) {
    self.init(minimumLevel: minimumLevel, descriptor: STDERR_FILENO)
  }

  package init(minimumLevel: LogLevel, descriptor: CInt) {
    self.minimumLevel = minimumLevel
    self.descriptor = descriptor
  }

  /// Writes the record, dropping the rest of it if standard error stays blocked for a second.
  public func log(_ record: LogRecord) {
    log(record, at: .now())
  }

  package func log(_ record: LogRecord, at time: LogTime) {
    let line = "\(time) \(record)".printable + "\n"
    var remaining = Array(line.utf8)[...]
    // Never block indefinitely: other sinks share this thread, and a reader may stall. A pipe
    // that polls as writable accepts 4,096 bytes without blocking.
    while !remaining.isEmpty, waitUntilWritable() {
      let count = remaining.prefix(4_096).withUnsafeBytes {
        write(descriptor, $0.baseAddress, $0.count)
      }
      guard count > 0 else { return }
      remaining = remaining.dropFirst(count)
    }
  }

  /// Waits up to one second for the descriptor to become writable; returns whether it did.
  private func waitUntilWritable() -> Bool {
    var state = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
    return poll(&state, 1, 1_000) == 1 && state.revents == Int16(POLLOUT)
  }
}
