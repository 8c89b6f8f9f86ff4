import GrapevineCore
import GrapevineTransport

/// Counts the failures of the program's work, and reports them as problems.
///
/// Don't call it under the engine's lock.
final class FailureLog: Sendable {
  typealias Counter = any WritableKeyPath<NodeMetrics.Failures, Int> & Sendable

  private let log: NodeLog
  private let state: Locked<NodeMetrics.Failures> = Locked(NodeMetrics.Failures())

  init(log: NodeLog) { self.log = log }

  var counts: NodeMetrics.Failures { state.withLock { $0 } }

  /// Records a failure; work that is stuck stays listed until it is ended, or `condition` fails.
  func record(
    _ counter: Counter,
    as key: ProblemList.Key,
    _ level: LogLevel,
    _ message: String,
    _ fields: KeyValuePairs<String, String>,
    while condition: ProblemBoard.Condition? = nil
  ) {
    state.withLock { $0[keyPath: counter] += 1 }
    log.report(
      key,
      key.kind == .stuck ? .stuck : .recurring,
      level,
      message,
      fields,
      while: condition
    )
  }

  /// Records a response if it reports a failure on this node.
  func record(_ response: CallResponse, to call: IncomingCall, hasTimedOut: Bool = false) {
    let topic = call.message.topic
    if let reason = response.errorText {
      let fix = "its caller's timeout has cancelled it: raise that timeout, or speed up the handler"
      record(
        \.failedHandlers,
        as: .init(.handler, topic),
        .warning,
        "a handler failed",
        hasTimedOut
          ? ["topic": topic, "reason": reason, "fix": fix] : ["topic": topic, "reason": reason]
      )
    } else if response.isOverload {
      record(
        \.refusedCalls,
        as: .init(.overload, topic),
        .warning,
        "refused a call, because the topic is overloaded",
        [
          "topic": topic,
          "fix": "speed up the handler, or add members; if it mostly waits, set a higher "
            + "gossip.messages.answerLimit or its concurrencyLimit",
        ]
      )
    }
  }
}
