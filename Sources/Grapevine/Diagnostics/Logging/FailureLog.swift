import GrapevineCore
import GrapevineTransport

/// Counts the failures of the program's work, and logs each kind once a minute for each source.
///
/// Don't call it under the engine's lock.
final class FailureLog: Sendable {
  typealias Kind = any WritableKeyPath<NodeMetrics.Failures, Int> & Sendable

  private struct Source: Hashable {
    let message: String
    let name: String
  }

  private struct State {
    var counts: NodeMetrics.Failures = NodeMetrics.Failures()
    var loggedAt: [Source: Instant] = [:]
  }

  private static let interval: TimeAmount = .seconds(60)
  /// The most records in an interval.
  static let recordLimit: Int = 256

  private let log: NodeLog
  private let state: Locked<State> = Locked(State())

  init(log: NodeLog) { self.log = log }

  var counts: NodeMetrics.Failures { state.withLock { $0.counts } }

  /// Records a failure of the topic or ring `name`.
  func record(
    _ kind: Kind,
    of name: String,
    _ level: LogLevel,
    _ message: String,
    _ fields: @autoclosure () -> KeyValuePairs<String, String>
  ) {
    state.withLock { $0.counts[keyPath: kind] += 1 }
    write(about: name, level, message, fields())
  }

  /// Logs a failure without counting it; further ones are logged at the debug level.
  func write(
    about name: String,
    _ level: LogLevel,
    _ message: String,
    _ fields: @autoclosure () -> KeyValuePairs<String, String>
  ) {
    let (source, now) = (Source(message: message, name: name), MonotonicClock.now())
    let isDue = state.withLock { state in
      if let time = state.loggedAt[source], now.since(time) < Self.interval { return false }
      state.loggedAt = state.loggedAt.filter { now.since($0.value) < Self.interval }
      guard state.loggedAt.count < Self.recordLimit else { return false }
      state.loggedAt[source] = now
      return true
    }
    log.write(isDue ? level : .debug, message, fields())
  }

  /// Records a response, if it tells of a failure on this node.
  func record(_ response: CallResponse, to call: IncomingCall) {
    let topic = call.message.topic
    if let reason = response.errorText {
      record(
        \.failedHandlers,
        of: topic,
        .warning,
        "a handler failed",
        ["topic": topic, "reason": reason]
      )
    } else if response.isOverload {
      record(
        \.refusedCalls,
        of: topic,
        .warning,
        "refused a call, because the topic is overloaded",
        ["topic": topic, "fix": "speed up the handler, or spread the calls over more members"]
      )
    }
  }
}
