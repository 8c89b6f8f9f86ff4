import GrapevineCore
import GrapevineHandOver
public import GrapevineSharding

extension Node {
  /// Makes this node a member of the lock ring `prefix` while `body` runs.
  ///
  /// The members of a ring divide its keys among them, whatever their roles and weights, and only
  /// the owner of a key can lock it. When a key gets another owner, its holder releases it once
  /// that one waits for it, or five seconds (by default) after it could have. When `body` ends, the
  /// node releases its locks. For roles, weights, even shares and a drain period, use
  /// ``withLocks(prefix:placement:evenly:drain:sharder:store:_:)``.
  ///
  /// **Guarantees of the default store.** The node asks every live member, in the ring or not, and
  /// gets the lock once all that may hold it have answered that they don't. So without a network
  /// split no two running nodes hold the same lock. Each lock has a higher fencing epoch than
  /// earlier ones of its key, unless no live member remembers those and a clock was set back.
  ///
  /// **Exceptions.** Two nodes can hold the same lock on the two sides of a network split, and
  /// before two clusters have found each other. So call ``waitForSize(_:timeout:)`` first, and have
  /// whatever the lock guards refuse lower epochs. When the two holders find each other, the one
  /// with the lower epoch loses the lock.
  ///
  /// A node gets no locks for ``/GrapevineCore/GossipConfiguration/lockGrace`` after it started,
  /// met its first peer, or lost its locks to a pause.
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
  ///   - store: Grants the locks, the same kind on all members; nil to ask the live members, as
  ///     above.
  ///   - body: Uses the ring.
  /// - Returns: What `body` returns.
  /// - Throws: ``NodeError`` with the code `invalidChange` if the node is already in this ring or
  ///   in ``lockRingLimit`` others, or `left`, `nameTaken` or `closed`; otherwise what `body`
  ///   throws.
  public func withLocks<Result>(
    prefix: String,
    sharder: (any Sharder<Peer>)? = nil,
    store: (any LockStore)? = nil,
    _ body: (LockRing) async throws -> Result
  ) async throws -> Result {
    let rules = try RingRules(prefix: prefix, fallback: sharder)
    return try await LockRing(node: self, rules: rules, drain: nil, store: store).run(body)
  }

  /// Makes this node a member of the lock ring `prefix`, whose keys `placement` places, while
  /// `body` runs.
  ///
  /// If all participants are in the ring, the owner of a key is the one that `placement` names for
  /// `ShardKey(key)` and `.readWrite`. Viewers own nothing, unless no member of the ring is a
  /// participant. A holder keeps a key until its owner waits for it; one that is about to leave
  /// gives up after five seconds with default settings. While an owner can't get locks, others
  /// stand in for those of its keys that have no holder. ``withLocks(prefix:sharder:store:_:)`` has
  /// the guarantees.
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
  ///   - placement: What ``attach(_:)`` returned. It applies once all members of the ring have the
  ///     same algorithm and the same `keys`.
  ///   - keys: Keys of which each member gets its fair share, rounded up or down, with as few moves
  ///     as possible. Their owners depend on who holds them, so ask the ring, not `placement`.
  ///   - drain: The longest time that cancelled work may take before its key is handed over.
  ///   - sharder: Places the keys until `placement` applies: what members without a placement pass.
  ///   - store: Grants the locks, the same kind on all members; nil to ask the live members.
  ///   - body: Uses the ring.
  /// - Returns: What `body` returns.
  /// - Throws: What ``withLocks(prefix:sharder:store:_:)`` throws; `invalidChange` also for a
  ///   negative `drain`, or more `keys` than ``LockRing/listedKeyLimit``.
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
    ringCache.holder(of: key, inRing: prefix, at: board.changeCount, runtime)
  }

  /// The most lock rings of which a node can be a member at a time.
  public static var lockRingLimit: Int { LockScope.limit }

  static func check(drain: Duration) throws(NodeError) {
    guard drain < .zero else { return }
    throw NodeError(.invalidChange, value: "\(drain)", reason: "a drain period can't be negative")
  }
}
