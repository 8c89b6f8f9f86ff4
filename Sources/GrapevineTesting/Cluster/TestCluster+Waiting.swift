import Grapevine
import GrapevineCore

extension TestCluster {
  /// How often a condition is checked; nothing tells the cluster when the test's own state changes.
  private static var checkInterval: Duration { .milliseconds(1) }
  /// The most keys of one node that an error lists.
  private static var listedKeyLimit: Int { 10 }

  /// Waits until `condition` holds.
  ///
  /// - Throws: ``TestClusterError`` after `timeout`, with what each node knew; or as soon as a
  ///   program throws. Also what `condition` throws.
  public func until(
    timeout: Duration = .seconds(10),
    file: String = #fileID,
    line: Int = #line,
    _ condition: () async throws -> Bool
  ) async throws {
    try await until(try await condition(), timeout: timeout, file: file, line: line) { $0 }
  }

  /// Evaluates `value` again and again, until it meets `condition`.
  ///
  /// - Returns: The value that met it.
  /// - Throws: ``TestClusterError`` after `timeout`, with the last value and what each node knew;
  ///   or as soon as a program throws. Also what `value` or `condition` throws.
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
      let isLast = ContinuousClock.now >= deadline
      let seen = try await value()
      if try condition(seen) { return seen }
      guard !isLast else {
        let summary = "the condition at \(file):\(line) didn't hold within \(timeout)"
        let lines = ["\(summary); the last value was \(seen)"] + nodes.map(Self.describe)
        throw TestClusterError(lines.joined(separator: "\n  "))
      }
      try await Task.sleep(for: Self.checkInterval)
    }
  }

  /// A line such as `node-1 sees node-2 live, node-3 down, and has role=web`.
  private static func describe(_ node: Node) -> String {
    let others = node.memberSummaries.filter { !$0.isSelf }.map { member in
      let status =
        member.hasLeft ? "left" : member.isDown ? "down" : member.isLeaving ? "leaving" : "live"
      return "\(member.name) \(status)"
    }
    let entries = node.localMember.entries
    var keys = entries.prefix(listedKeyLimit).map { "\($0.key)=\($0.text.prefix(60))" }
    if entries.count > keys.count { keys.append("\(entries.count - keys.count) more") }
    let seen = others.isEmpty ? "no other member" : others.joined(separator: ", ")
    let held = keys.isEmpty ? "no keys" : keys.joined(separator: ", ")
    return "\(node.name) sees \(seen); it has \(held)".printable
  }
}
