public import GrapevineCore
import GrapevineTransport

/// Diagnoses which network paths to a member work.
extension Node {
  /// Tries to reach the member `name` by packet, by stream and through other members.
  ///
  /// Use this method to find out which path to a member is broken, and for which protocol. The call
  /// does not change the member's status, and returns as soon as all paths have answered. With the
  /// transport ``Transport/streams`` packets travel over TCP as well, on separate connections.
  ///
  /// - Parameters:
  ///   - name: The member's name; the member may be down.
  ///   - timeout: How long to wait for answers.
  /// - Returns: The result for each path, even if none answered.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `unknownMember` if the node knows no other member with this name.
  ///   - `busy` if all outbound streams are in use, or if the number of checks in progress has
  ///     reached half of ``/GrapevineCore/GossipConfiguration/outboundStreamLimit``.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task was cancelled.
  public func reachability(
    of name: String,
    timeout: Duration = .seconds(2)
  ) async throws(NodeError) -> Reachability {
    try hub.checkActive(self.name)
    let event = try await hub.requests.awaitResult(from: runtime) {
      (engine, now) throws(NodeError) in
      let memberName: String = name.trimmed
      guard engine.version(of: memberName) != nil, !memberName.hasSameBytes(as: engine.localID.name)
      else {
        throw .unknownMember(name)
      }
      guard let ticket = engine.checkReachability(memberName, deadline: now + timeout, now: now)
      else {
        try hub.checkActive(self.name)
        throw .busy(name)
      }
      return .reachability(ticket)
    }
    hub.checkWaiters.wake()
    guard case .reachabilityChecked(_, let result)? = event else { throw .closed(self.name) }
    return result
  }

  /// Does the same, but waits while other checks use up the limit.
  package func reachabilityInTurn(of name: String) async throws(NodeError) -> Reachability {
    defer { hub.checkWaiters.wake() }
    while true {
      do { return try await reachability(of: name) } catch {
        guard error.code == .busy, !Task.isCancelled else { throw error }
      }
      // The protocol's own streams can use up the limit too, and their end wakes nobody.
      await hub.checkWaiters.wait(until: MonotonicClock.now() + .seconds(2), on: loop) {
        runtime.inspectEngine { engine, _ in engine.hasRoomForReachabilityCheck }
      }
    }
  }
}

extension NodeError {
  fileprivate static func unknownMember(_ name: String) -> NodeError {
    NodeError(
      .unknownMember,
      value: name,
      reason: "this node knows no other member of that name; `members` are those that it knows"
    )
  }

  fileprivate static func busy(_ name: String) -> NodeError {
    NodeError(
      .busy,
      value: name,
      reason: "as many members are being tried, or streams in use, as may be at a time; try again"
    )
  }
}
