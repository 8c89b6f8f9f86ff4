public import GrapevineCore

/// Waits until a change has replicated to all live members.
extension Node {
  /// Waits until every live member holds this node's state up to `version`.
  ///
  /// Call this method when other members must have a change before your next step. Don't call it
  /// after every change, because the node queries every member. It doesn't wait for members that
  /// leave or go down meanwhile; it does wait for members that join or come up again.
  ///
  /// The call first waits for the seeds. In a cluster of one, it then returns at once. But if the
  /// seeds are silent, or the other members have fallen silent, some member must confirm.
  ///
  /// ```swift
  /// let version = try node.set("shard-7", "closed")
  /// try await node.waitForReplication(of: version)
  /// ```
  ///
  /// - Parameters:
  ///   - version: The version that a change returned; nil for all changes so far.
  ///   - timeout: The longest time to wait.
  /// - Returns: The version that all live members hold.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `replicationIncomplete` if the timeout expired. ``NodeError/members`` lists the members
  ///     that didn't confirm the version. It is empty if the node has reached nobody.
  ///   - `busy` if the number of waiting calls has reached
  ///     ``/GrapevineCore/GossipConfiguration/replicationWaitLimit``.
  ///   - `invalidChange` if the node's state hasn't reached `version`.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task was cancelled.
  @discardableResult
  public func waitForReplication(
    of version: Version? = nil,
    timeout: Duration = .seconds(10)
  ) async throws(NodeError) -> Version {
    try hub.checkActive(name)
    return try await replicate(upTo: version, timeout: timeout, needsPeer: true)
  }

  func replicate(upTo version: Version?, timeout: Duration, needsPeer: Bool = false)
    async throws(NodeError) -> Version
  {
    var wanted: Version = 0
    let event = try await hub.requests.awaitResult(from: runtime) {
      (engine, now) throws(NodeError) in
      let own = engine.version(of: name) ?? 0
      wanted = version ?? own
      guard wanted <= own else { throw .versionNotReached(wanted, own) }
      guard !engine.isAtReplicationWaitLimit else { throw .tooManyWaits(own) }
      return .replication(
        engine.beginReplicationWait(
          upTo: wanted,
          deadline: now + timeout,
          needsPeer: needsPeer,
          now: now
        )
      )
    }
    if case .replicationUnheard? = event {
      throw hub.endReason(name)
        ?? NodeError(.replicationIncomplete, value: "\(wanted)", reason: "\(MessageRefusal.alone)")
    }
    guard case .replicationFinished(_, let missing)? = event else { throw .closed(name) }
    guard missing.isEmpty else { throw .replicationIncomplete(wanted, missing) }
    return wanted
  }
}

extension NodeError {
  fileprivate static func versionNotReached(_ version: Version, _ own: Version) -> NodeError {
    NodeError(
      .invalidChange,
      value: "\(version)",
      reason: "this node's state has only reached version \(own)"
    )
  }

  fileprivate static func tooManyWaits(_ version: Version) -> NodeError {
    NodeError(
      .busy,
      value: "\(version)",
      reason: "as many calls as gossip.replicationWaitLimit allows already wait for replication"
    )
  }

  fileprivate static func replicationIncomplete(
    _ version: Version,
    _ missing: [MemberID]
  ) -> NodeError {
    NodeError(
      .replicationIncomplete,
      value: "\(version)",
      reason: "these live members did not confirm this version in time: "
        + missing.map(\.description).joined(separator: ", "),
      members: missing
    )
  }
}
