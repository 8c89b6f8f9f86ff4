package import GrapevineCore

/// Exposes the engine's search for the cluster.
extension Node {
  package var connectivity: Connectivity { runtime.inspectEngine { $0.connectivity(now: $1) } }

  /// Why the node still searches; nil if it doesn't.
  package var searchObstacle: SearchObstacle? {
    runtime.inspectEngine { engine, _ in engine.searchObstacle }
  }

  /// How long ago a join last had to wait for a leaving process with this node's name.
  package var timeSinceWaitForName: Duration? {
    runtime.inspectEngine { engine, now in engine.timeSinceWaitForName(now: now) }
  }

  /// The last failure of each seed, while the node is alone.
  package var seedFailures: [AddressFailure] { seedRefresher.failures }

  /// Keeps this node out of the count that decides who is in a minority.
  package func becomeVisitor() { runtime.withEngine { $0.becomeVisitor(now: $1) } }

  /// Makes addresses seeds, which the caller then joins.
  package func addSeeds(_ addresses: [String]) { seedRefresher.add(addresses, runtime) }

  /// Waits until the node has found or founded its cluster, and returns whether it has.
  package func waitForCluster(atMost limit: Duration? = nil) async -> Bool {
    if let limit, connectivity == .searching {
      return await loop.run(atMost: limit) { await self.waitForCluster() }
    }
    while case let count = peerPublisher.changeCount, connectivity == .searching {
      guard status == .active, !Task.isCancelled else { return false }
      await peerPublisher.waitForChange(since: count)
    }
    return true
  }
}
