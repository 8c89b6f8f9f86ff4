import Grapevine
import GrapevineTransport

/// A sink that keeps every record.
final class RecordingSink: LogSink {
  let minimumLevel = LogLevel.debug
  private let kept = Locked<[LogRecord]>([])

  func log(_ record: LogRecord) {
    kept.withLock { $0.append(record) }
  }

  /// Returns the records whose message begins with `message`.
  func records(_ message: String) -> [LogRecord] {
    kept.withLock { $0 }.filter { $0.message.hasPrefix(message) }
  }
}
