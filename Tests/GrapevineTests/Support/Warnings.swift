import Grapevine
import GrapevineTransport
import TestNodes

/// Collects the messages of warnings.
final class Warnings: LogSink {
  let minimumLevel: LogLevel = .warning
  private let messages: Locked<[String]> = Locked([])

  func count(of start: String) -> Int { messages.withLock { $0.count { $0.hasPrefix(start) } } }

  func log(_ record: LogRecord) { messages.withLock { $0.append(record.message) } }

  @Sendable func configure(_ configuration: inout Node.Configuration) {
    tolerateStalls(&configuration)
    configuration.logSink = self
  }
}
