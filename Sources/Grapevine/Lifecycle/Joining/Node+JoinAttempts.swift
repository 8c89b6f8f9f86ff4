/// Starts a join and exposes its result for each address.
extension Node {
  /// Tries the addresses like ``join(_:timeout:)``, but returns the results for each address.
  ///
  /// - Throws: ``NodeError`` with the code `left` or `closed` if the node can no longer join.
  package func tryToJoin(
    _ addresses: [String],
    timeout: Duration? = nil
  ) async throws(NodeError) -> [JoinAttempt] {
    try checkMayJoin()
    addSeeds(addresses)
    let call = JoinCall(
      addresses: addresses,
      timeout: timeout,
      runtime: runtime,
      hub: hub,
      loop: loop,
      seedRefresher: seedRefresher,
      log: log
    )
    let contact = liveMemberCount > 1 ? nil : seedRefresher.firstContact
    contact?.beginAttempt()
    let attempts = await call.run()
    contact?.endAttempt(hasJoined: !attempts.joinedNames.isEmpty)
    return attempts
  }

  /// Throws if the node has left or was closed.
  func checkMayJoin() throws(NodeError) {
    guard !hub.isClosed else { throw .closed(name) }
    guard !hub.isLeaving else { throw .left(name) }
  }
}
