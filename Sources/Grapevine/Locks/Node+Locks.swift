import GrapevineCore
import GrapevineHandOver
public import GrapevineSharding

/// The node's API for joining lock rings and looking up their holders.
extension Node {
  /// Makes this node a member of the lock ring `prefix` while `body` runs.
  ///
  /// The members of a ring divide its keys among themselves, regardless of roles and weights, and
  /// only the owner of a key can lock it. When a key's owner changes, the holder releases the key
  /// as soon as the new owner waits for it, or at the latest five seconds (by default) after the
  /// new owner is ready. When `body` ends, the node releases its locks. For roles, weights, even
  /// shares and a drain period, use ``withLocks(prefix:placement:evenly:drain:sharder:store:_:)``.
  ///
  /// **Guarantees of the default store.** The node asks every live member, whether in the ring or
  /// not. It gets the lock once every member that may hold it has replied that it doesn't. So
  /// without a network partition, no two running nodes hold the same lock. Each lock has a higher
  /// fencing epoch than earlier locks of its key, unless no live member remembers those and a clock
  /// was set back.
  ///
  /// **Exceptions.** Two nodes can hold the same lock on opposite sides of a network partition, or
  /// before two clusters have found each other. So call ``waitForSize(_:timeout:)`` first, and make
  /// the guarded resource reject lower epochs. When the two holders find each other, the holder
  /// with the lower epoch loses the lock.
  ///
  /// A node gets no locks for ``/GrapevineCore/GossipConfiguration/lockGrace`` after it starts,
  /// finds its first peer, or loses its locks because of a pause.
  ///
  /// ```swift
  /// try await node.withLocks(prefix: "shards") { ring in
  ///   let lock = try await ring.lock("shard-7")
  ///   try await lock.perform { try await serve("shard-7", fencing: lock.epoch) }
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - prefix: The ring's name, the same on all members.
  ///   - sharder: Computes the owner of each key, the same on all members; nil for a
  ///     ``/GrapevineSharding/HashRing`` with 256 tokens per member.
  ///   - store: The store that grants the locks, or nil to ask the live members as described above.
  ///     All members must use the same kind.
  ///   - body: Uses the ring.
  /// - Returns: The result of `body`.
  /// - Throws: ``NodeError`` with the code `invalidChange` if the node is already in this ring or
  ///   in ``lockRingLimit`` others, or with `left`, `nameTaken` or `closed`. Otherwise any error
  ///   from `body`.
  public func withLocks<Result>(
    prefix: String,
    sharder: (any Sharder<Peer>)? = nil,
    store: (any LockStore)? = nil,
    _ body: (LockRing) async throws -> Result
  ) async throws -> Result {
    let rules = try RingRules(prefix: prefix, fallback: sharder)
    return try await LockRing(node: self, rules: rules, drain: nil, store: store).run(body)
  }

  /// Makes this node a member of the lock ring `prefix` while `body` runs, using `placement`.
  ///
  /// If all participants are in the ring, a key's owner is the member that `placement` returns for
  /// `ShardKey(key)` and `.readWrite`. Viewers own nothing, unless the ring has no participant. A
  /// holder keeps a key until the owner asks for the lock. A holder that is about to leave stops
  /// waiting after five seconds with default settings. While an owner can't get locks, other
  /// members stand in for any of its keys that have no holder. See
  /// ``withLocks(prefix:sharder:store:_:)`` for the guarantees.
  ///
  /// ```swift
  /// let shards = (0..<12).map { "shard-\($0)" }
  /// let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
  /// try await node.changeShardState(to: .participant)
  /// try await node.withLocks(prefix: "shards", placement: placement, evenly: shards) { ring in
  ///   try await ring.serve(shards) { lock in try await serve(lock.key, fencing: lock.epoch) }
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - prefix: The ring's name, the same on all members.
  ///   - placement: A sharder returned by ``attach(_:)``. It applies once all members of the ring
  ///     have the same algorithm and the same `keys`.
  ///   - keys: Keys to distribute evenly. Each member gets its fair share, rounded up or down, with
  ///     as few moves as possible. Their owners depend on the current holders, so query the ring
  ///     and not `placement`.
  ///   - drain: The maximum time that cancelled work may take before its key is handed over.
  ///   - sharder: Places the keys until `placement` applies. Pass the sharder that members without
  ///     a placement use.
  ///   - store: The store that grants the locks, or nil to ask the live members. All members must
  ///     use the same kind.
  ///   - body: Uses the ring.
  /// - Returns: The result of `body`.
  /// - Throws: The same errors as ``withLocks(prefix:sharder:store:_:)``, and `invalidChange` for a
  ///   negative `drain` or more `keys` than ``LockRing/listedKeyLimit``.
  public func withLocks<Algorithm, Result>(
    prefix: String,
    placement: PeerSharder<Algorithm>,
    evenly keys: [String] = [],
    drain: Duration = .seconds(10),
    sharder: (any Sharder<Peer>)? = nil,
    store: (any LockStore)? = nil,
    _ body: (LockRing) async throws -> Result
  ) async throws -> Result {
    try Self.check(drain: drain)
    let rules = try RingRules(
      prefix: prefix,
      fallback: sharder,
      placement: placement.current,
      evenKeys: keys
    )
    let size = runtime.inspectEngine { engine, _ in engine.configuration.valueSizeLimit }
    let capacity = RingAnnouncement.capacity(in: size)
    guard max(1, rules.evenKeyCount) <= capacity else {
      throw NodeError(
        .invalidChange,
        value: "\(rules.evenKeyCount) keys",
        reason: "a member can list \(capacity) keys: at most \(LockRing.listedKeyLimit), and one "
          + "for every 16 bytes of gossip.valueSizeLimit (\(size))"
      )
    }
    return try await LockRing(node: self, rules: rules, drain: drain, store: store).run(body)
  }

  /// The member that lists `key` as held in the lock ring `prefix`; nil if none does.
  ///
  /// This node need not be in the ring.
  ///
  /// - Complexity: O(1), except for the first call after the ring has changed.
  public func holder(of key: String, inRing prefix: String) -> Peer? {
    ringCache.holder(of: key, inRing: prefix, at: peerPublisher.changeCount, runtime)
  }

  /// The maximum number of lock rings that a node can be a member of at a time.
  public static var lockRingLimit: Int { LockScope.limit }

  static func check(drain: Duration) throws(NodeError) {
    guard drain < .zero else { return }
    throw NodeError(.invalidChange, value: "\(drain)", reason: "a drain period can't be negative")
  }
}
