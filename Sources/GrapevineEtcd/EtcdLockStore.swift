#if Etcd
  public import Grapevine

  /// A lock store on etcd 3.4 or later, whose locks stay exclusive through a network split.
  ///
  /// ```swift
  /// let store = try await EtcdLockStore(.init(endpoints: ["http://etcd:2379"], prefix: "shards"))
  /// let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
  /// try await node.withLocks(prefix: "shards", placement: placement, store: store) { ring in
  ///   try await ring.serve(["orders", "stock"]) { try await work(on: $0.key, fencing: $0.epoch) }
  /// }
  /// await store.close()
  /// ```
  ///
  /// Callers get a lock in the order in which their requests reached etcd. The fencing epoch is the
  /// etcd revision at which the caller was queued.
  ///
  /// **Loss.** All locks of a store depend on one lease. If the store can't renew the lease, it
  /// reports the locks as lost. Holders then have ``Configuration/lossMargin`` to stop before etcd
  /// can grant the locks to others. The store gets a new lease as soon as it can.
  ///
  /// Renewals and `onLoss` run on Swift's global executor, so don't block all of its threads.
  ///
  /// **Exceptions.** Two holders can overlap in the following cases, so the guarded resource should
  /// reject any epoch lower than the highest that it has seen:
  ///
  /// - The lease is revoked or a key is deleted in etcd. The next holder can then start before the
  ///   previous holder notices.
  /// - An etcd leader resumes after a stall, and revokes leases that were renewed. This can happen
  ///   even in current etcd versions.
  /// - A process is paused right after it has checked its lock.
  ///
  /// Restoring etcd from a snapshot rolls epochs back, unless you bump etcd's revision.
  public final class EtcdLockStore: Sendable {
    /// The maximum length of a key, and of the prefix, in UTF-8 bytes.
    public static var keySizeLimit: Int { 1_024 }

    private let session: Session
    private let runner: Task<Void, Never>

    /// Connects to etcd, checks the user's permissions, and gets a lease.
    ///
    /// - Throws: `CancellationError` if the task is cancelled, or ``EtcdError`` with one of these
    ///   codes:
    ///   - `invalidConfiguration` if a setting is invalid or a certificate file can't be loaded.
    ///   - `tlsFailed` if the TLS handshake fails at every endpoint.
    ///   - `authenticationFailed` if the credentials are wrong or missing.
    ///   - `permissionDenied` if the user can't read and write under the prefix.
    ///   - `unavailable` if no endpoint grants a lease within ``Configuration/connectTimeout``.
    public init(_ configuration: Configuration) async throws {
      let session = try Session(configuration)
      self.session = session
      runner = Task.detached(priority: .high) { await session.run() }
      try await withThrowingTaskGroup { group in
        group.addTask { _ = try await session.waitForLease() }
        group.addTask {
          try await Task.sleep(for: configuration.connectTimeout)
          throw session.client.outage
        }
        try await group.next()
        group.cancelAll()
      }
    }

    deinit { session.close() }

    /// Revokes the lease, which frees all locks at once, and disconnects.
    ///
    /// Call this method after guarded work has stopped and before the process exits. It also works
    /// in a cancelled task. If no endpoint responds, the call gives up and the lease expires in
    /// etcd. A store that is deinitialized closes in the background.
    public func close() async {
      session.close()
      await runner.value
    }
  }

  extension EtcdLockStore: LockStore, RetryingLockStore {
    /// Waits until no other caller holds `key` and acquires it, retrying through etcd outages.
    ///
    /// - Returns: A fencing number, higher than all earlier ones for this key.
    /// - Throws: ``EtcdError`` if retrying can't help, for example after the password was changed;
    ///   `CancellationError` if the task is cancelled.
    public func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) async throws
      -> UInt64
    {
      try await acquire(key, onQueued: {}, onLoss: onLoss)
    }

    /// Like ``acquire(_:onLoss:)``, and calls `onQueued` once, when etcd has queued the caller.
    public func acquire(
      _ key: String,
      onQueued: @escaping @Sendable () -> Void,
      onLoss: @escaping @Sendable () -> Void
    ) async throws -> UInt64 {
      guard key.utf8.count <= Self.keySizeLimit else {
        let reason =
          "the key has \(key.utf8.count) bytes: it must have at most \(Self.keySizeLimit)"
        throw EtcdError(.invalidKey, value: key, reason: reason)
      }
      var pending = Optional(onQueued)
      while true {
        let lease = try await session.waitForLease()
        guard var acquisition = Acquisition(of: key, under: lease, in: session) else { continue }
        defer { Task.detached { [acquisition] in await acquisition.finish() } }
        let epoch = try await acquisition.acquire(onQueued: { pending.take()?() }, onLoss: onLoss)
        if let epoch { return epoch }
      }
    }

    /// Releases `key` if the store holds it with this fencing number.
    ///
    /// It returns immediately. The store retries in the background until etcd has deleted the key
    /// or the lease is lost.
    public func release(_ key: String, epoch: UInt64) {
      session.lease?.holder(in: session.layout.queue(for: key), epoch: epoch)?.release()
    }

    /// Whether the store holds the lock, and its lease has more than the loss margin left.
    public func guarantees(_ key: String, epoch: UInt64) -> Bool {
      guard let lease = session.lease else { return false }
      return lease.holder(in: session.layout.queue(for: key), epoch: epoch) != nil && lease.isValid
    }

    /// Whether the store has a lease with more than the loss margin left.
    public var canGrant: Bool { session.lease?.isValid == true }
  }
#endif
