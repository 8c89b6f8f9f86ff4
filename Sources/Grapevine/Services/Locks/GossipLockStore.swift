import GrapevineCore

/// The default lock store, which grants a lock through the engine's leases.
final class GossipLockStore: RetryingLockStore {
  private let prefix: String
  private let ring: RingID
  private let name: String
  private let runtime: NodeRuntime
  private let hub: NodeHub

  init(prefix: String, node: Node) {
    self.prefix = prefix
    ring = LockScope(prefix: prefix).id
    name = node.name
    runtime = node.runtime
    hub = node.hub
  }

  func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) async throws -> UInt64 {
    try await acquire(key, onQueued: {}, onLossWithReason: { _ in onLoss() })
  }

  func acquire(
    _ key: String,
    onQueued: @escaping @Sendable () -> Void,
    onLossWithReason onLoss: @escaping @Sendable (LockLoss) -> Void
  ) async throws -> UInt64 {
    let id = LockID(prefix: prefix, key: key)
    let event = try await hub.requests.awaitResult(
      from: runtime,
      onQueued: onQueued,
      onLoss: onLoss
    ) {
      (engine, now) throws(NodeError) in
      // Stop if cancelled, so that this call can't replace the handler of a later acquisition.
      guard !Task.isCancelled else { throw .cancelled(name) }
      try hub.checkActive(name)
      // If the engine still holds the lock, a release is pending, so complete it first.
      engine.releaseLock(id, now: now)
      engine.claimLock(id, in: ring, now: now)
      return .lock(id)
    }
    guard case .lockGranted(_, let epoch)? = event else {
      try hub.checkActive(name)
      throw NodeError.closed(name)
    }
    return epoch
  }

  func release(_ key: String, epoch: UInt64) {
    let id = LockID(prefix: prefix, key: key)
    runtime.withEngine { engine, now in
      if engine.releaseLock(id, epoch: epoch, now: now) { hub.requests.unregister(.lock(id)) }
    }
  }

  func guarantees(_ key: String, epoch: UInt64) -> Bool {
    holds(LockID(prefix: prefix, key: key), epoch: epoch)
  }

  var canGrant: Bool { runtime.inspectEngine { $0.canAcquireLocks(in: ring, now: $1) } }
}

// MARK: Abilities that other stores lack

extension GossipLockStore {
  func holds(_ id: LockID, epoch: UInt64) -> Bool {
    runtime.inspectEngine { $0.holds(id, epoch: epoch, now: $1) }
  }

  func endWork(under id: LockID) { runtime.withEngine { $0.endWork(under: id, now: $1) } }

  func raiseEpoch(of id: LockID, to epoch: UInt64) {
    runtime.withEngine { $0.raiseEpoch(of: id, to: epoch, now: $1) }
  }

  var leaseTerm: Range<Instant>? {
    runtime.inspectEngine { engine, _ in engine.leaseTerm(in: ring) }
  }

  func nextLeaseEnd(after end: Instant) async -> Instant? {
    while !Task.isCancelled, let term = leaseTerm, term.lowerBound < end {
      if term.upperBound > end { return term.upperBound }
      await hub.leaseWaiters.wait { leaseTerm != term }
    }
    return nil
  }
}
