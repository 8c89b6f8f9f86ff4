import GrapevineTransport

@testable import Grapevine

/// Holds tasks back until it is opened, even if they are cancelled.
final class Latch: Sendable {
  private let state: Locked<(isOpen: Bool, arrivals: Int)> = Locked((false, 0))
  private let changes: Waiters = Waiters()

  var arrivals: Int { state.withLock { $0.arrivals } }

  func pass() async {
    state.withLock { $0.arrivals += 1 }
    await Task { await changes.wait(for: state.withLock { $0.isOpen }) }.value
  }

  func open() {
    state.withLock { $0.isOpen = true }
    changes.wake()
  }
}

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
