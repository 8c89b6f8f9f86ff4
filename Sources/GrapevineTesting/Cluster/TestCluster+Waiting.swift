import Grapevine
import GrapevineCore

/// Waits for conditions in a test, and describes each node's view on a timeout.
extension TestCluster {
  /// The interval at which a condition is polled.
  ///
  /// Polling is needed because the cluster isn't notified when the test's own state changes.
  private static var checkInterval: Duration { .milliseconds(1) }
  /// The maximum number of keys that an error lists per node.
  private static var listedKeyLimit: Int { 10 }

  /// Waits until `condition` holds.
  ///
  /// - Throws: ``TestClusterError`` if `timeout` passes, or as soon as a program throws. After a
  ///   timeout, the error describes each node's view. Errors from `condition` are rethrown.
  public func until(
    timeout: Duration = .seconds(10),
    file: String = #fileID,
    line: Int = #line,
    _ condition: () async throws -> Bool
  ) async throws {
    try await until(try await condition(), timeout: timeout, file: file, line: line) { $0 }
  }

  /// Evaluates `value` repeatedly until it meets `condition`.
  ///
  /// - Returns: The value that met the condition.
  /// - Throws: ``TestClusterError`` if `timeout` passes, or as soon as a program throws. After a
  ///   timeout, the error describes the last value and each node's view. Errors from `value` and
  ///   `condition` are rethrown.
  @discardableResult
  public func until<Value>(
    _ value: @autoclosure () async throws -> Value,
    timeout: Duration = .seconds(10),
    file: String = #fileID,
    line: Int = #line,
    _ condition: (Value) throws -> Bool
  ) async throws -> Value {
    let deadline = ContinuousClock.now + timeout.clamped
    while true {
      try checkPrograms()
      let isLastAttempt = ContinuousClock.now >= deadline
      let current = try await value()
      if try condition(current) { return current }
      guard !isLastAttempt else {
        let summary = "the condition at \(file):\(line) didn't hold within \(timeout)"
        let lines = ["\(summary); the last value was \(current)"] + nodes.map(Self.describe)
        throw TestClusterError(lines.joined(separator: "\n  "))
      }
      try await Task.sleep(for: Self.checkInterval)
    }
  }

  /// Describes a node's view, such as `node-1 sees node-2 live, node-3 down; it has role=web`.
  private static func describe(_ node: Node) -> String {
    let others = node.memberSummaries.filter { !$0.isSelf }.map { member in
      let status =
        member.hasLeft ? "left" : member.isDown ? "down" : member.isLeaving ? "leaving" : "live"
      return "\(member.name) \(status)"
    }
    let entries = node.localMember.entries
    var keys = entries.prefix(listedKeyLimit).map { "\($0.key)=\($0.text.prefix(60))" }
    if entries.count > keys.count { keys.append("\(entries.count - keys.count) more") }
    let memberList = others.isEmpty ? "no other member" : others.joined(separator: ", ")
    let keyList = keys.isEmpty ? "no keys" : keys.joined(separator: ", ")
    return "\(node.name) sees \(memberList); it has \(keyList)".printable
  }
}

extension Duration {
  /// The duration capped at 100 years, so that adding it to an instant can't overflow.
  var clamped: Duration { min(self, .seconds(3_155_760_000)) }
}
