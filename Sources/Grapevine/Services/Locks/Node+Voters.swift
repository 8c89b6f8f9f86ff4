import GrapevineCore

/// The node's API for the voters behind default locks.
extension Node {
  /// Lets the cluster take locks again without the voters that don't answer.
  ///
  /// Call this on any one member, **and only if those voters have stopped for good**. If they still
  /// run, a key can get a holder on each side. The call changes nothing if enough voters answer.
  ///
  /// - Returns: The names of the voters that were given up.
  /// - Throws: ``NodeError`` with the code `cancelled`, or with `left`, `nameTaken` or `closed` if
  ///   the node is no longer active.
  @discardableResult
  public func abandonMissingVoters() async throws(NodeError) -> [String] {
    runtime.withEngine { $0.abandonMissingVoters(now: $1) }
    while true {
      let count = peerPublisher.changeCount
      try hub.checkActive(name)
      if let names = runtime.inspectEngine({ engine, _ in engine.abandonedVoters }) { return names }
      guard !Task.isCancelled else {
        runtime.withEngine { engine, _ in engine.keepMissingVoters() }
        throw .cancelled(name)
      }
      await peerPublisher.waitForChange(since: count)
    }
  }
}
