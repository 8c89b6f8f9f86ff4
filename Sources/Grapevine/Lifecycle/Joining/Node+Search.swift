package import GrapevineCore

/// Exposes the engine's search for the cluster.
extension Node {
  package var connectivity: Connectivity { runtime.inspectEngine { $0.connectivity(now: $1) } }

  /// Why the node still searches; nil if it doesn't.
  package var searchObstacle: SearchObstacle? {
    runtime.inspectEngine { engine, _ in engine.searchObstacle }
  }

  /// Whether the node's first seeds or its first join have yet to bring their state or fail.
  var isInFirstContact: Bool { runtime.inspectEngine { engine, _ in engine.isInFirstContact } }

  /// The last failure of each seed.
  package var seedFailures: [AddressFailure] {
    runtime.inspectEngine { engine, _ in engine.seedFailures }
  }

  package var admitsOtherHosts: Bool {
    runtime.inspectEngine { engine, _ in engine.admitsOtherHosts }
  }

  /// Keeps this node out of the count that decides who is in a minority.
  package func becomeVisitor() { runtime.withEngine { $0.becomeVisitor(now: $1) } }

  /// Joins `addresses` in `mode`, and passes each step of the progress to `report`.
  package func join(
    _ addresses: [String],
    _ mode: JoinMode,
    timeout: Duration,
    report: (JoinProgress) -> Void
  ) async -> JoinResult {
    let result = await hub.joins.join(addresses, mode, timeout: timeout, report: report)
    return status == .active ? result : .ended
  }

  /// Waits until the node has found or founded its cluster, and returns whether it has.
  package func waitForCluster() async -> Bool {
    while case let count = peerPublisher.changeCount, connectivity == .searching {
      guard status == .active, !Task.isCancelled else { return false }
      await peerPublisher.waitForChange(since: count)
    }
    return true
  }
}
