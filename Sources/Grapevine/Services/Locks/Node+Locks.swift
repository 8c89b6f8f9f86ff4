import GrapevineCore
import GrapevineHandOver
public import GrapevineSharding

/// The node's API for joining lock rings and looking up their holders.
extension Node {
  /// Makes this node a member of the lock ring `prefix` while `body` runs.
  ///
  /// The members of a ring divide its keys among themselves, regardless of roles and weights, and
  /// only the owner of a key can lock it. When `body` ends, the node releases its locks.
  ///
  /// When a key's owner changes, the holder cancels its work as soon as the new owner requests the
  /// lock, or five seconds (by default) after the new owner is ready. It releases the key when that
  /// work has ended.
  ///
  /// For roles, weights, even shares and a drain period, use
  /// ``withLocks(prefix:majorityOf:placement:evenly:drain:sharder:store:_:)``.
  ///
  /// **Guarantees of the default store.** A key has one holder at most, and each of its locks has a
  /// higher fencing epoch than the last. The guide on locks has the few conditions. A node holds
  /// locks only while it reaches most of the cluster's voters, unless it sets
  /// ``/GrapevineCore/GossipConfiguration/minorityWait``.
  ///
  /// A node gets no locks for ``/GrapevineCore/GossipConfiguration/lockGrace`` after it starts,
  /// finds its first peer, or loses its locks because of a pause.
  ///
  /// ```swift
  /// try await node.withLocks(prefix: "shards") { ring in
  ///   let lock = try await ring.lock("shard-7")
  ///   try await lock.perform { try await work(on: "shard-7", fencing: lock.epoch) }
  ///   ring.unlock("shard-7")
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - prefix: The ring's name, the same on all members.
  ///   - majorityOf: The most members that are ever in the ring at once, from 1 to 64, and the same
  ///     on all of them. A node then holds locks only while it reaches more than half that number.
  ///     It can't be combined with `store`.
  ///     Pass nil to let the cluster choose voters.
  ///   - sharder: Computes the owner of each key, the same on all members; nil for a
  ///     ``/GrapevineSharding/HashRing`` with 256 tokens per member.
  ///   - store: The store that grants the locks, or nil for the default one.
  ///     All members must use the same kind of store.
  ///   - body: Uses the ring.
  /// - Returns: The result of `body`.
  /// - Throws: Any error from `body`, or ``NodeError`` with one of these codes:
  ///   - `invalidChange` if the node is already in this ring, or in ``lockRingLimit`` other rings.
  ///     Also if `majorityOf` is out of range, or is combined with `store`.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  public func withLocks<Result>(
    prefix: String,
    majorityOf: Int? = nil,
    sharder: (any Sharder<Peer>)? = nil,
    store: (any LockStore)? = nil,
    _ body: (LockRing) async throws -> Result
  ) async throws -> Result {
    let rules = try RingRules(prefix: prefix, fallback: sharder, majorityOf: majorityOf)
    return try await LockRing(node: self, rules: rules, drain: nil, store: store).run(body)
  }

  /// Makes this node a member of the lock ring `prefix` while `body` runs, using `placement`.
  ///
  /// If all participants are in the ring, a key's owner is the member that `placement` returns for
  /// `ShardKey(key)` and `.readWrite`. Viewers own nothing, unless the ring has no participant.
  ///
  /// A holder keeps a key until the owner requests the lock. A holder that is about to leave waits
  /// at most five seconds (by default) for that request. While an owner can't get locks, other
  /// members stand in: they lock any of the owner's keys that have no holder.
  ///
  /// See ``withLocks(prefix:majorityOf:sharder:store:_:)`` for the guarantees.
  ///
  /// ```swift
  /// let shards = (0..<12).map { "shard-\($0)" }
  /// let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
  /// try await node.changeShardState(to: .participant)
  /// try await node.withLocks(prefix: "shards", placement: placement, evenly: shards) { ring in
  ///   try await ring.serve(shards) { lock in try await work(on: lock.key, fencing: lock.epoch) }
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - prefix: The ring's name, the same on all members.
  ///   - majorityOf: The most members that are ever in the ring at once, from 1 to 64, and the same
  ///     on all of them. A node then holds locks only while it reaches more than half that number.
  ///     It can't be combined with `store`.
  ///     Pass nil to let the cluster choose voters.
  ///   - placement: A sharder returned by ``attach(_:)``. It applies once all members of the ring
  ///     have the same algorithm and the same `keys`.
  ///   - keys: Keys to distribute evenly. Each member gets its fair share, rounded up or down, with
  ///     as few moves as possible. The owners of these keys depend on the current holders, so look
  ///     them up in the ring and not in `placement`.
  ///   - drain: The maximum time that cancelled work keeps its key, or nil for no limit. Work that
  ///     takes longer runs beside that of the next holder.
  ///   - sharder: Places the keys until `placement` applies. If some members have no placement,
  ///     pass the same sharder as they do.
  ///   - store: The store that grants the locks, or nil for the default one. All members must
  ///     use the same kind of store.
  ///   - body: Uses the ring.
  /// - Returns: The result of `body`.
  /// - Throws: The same errors as ``withLocks(prefix:majorityOf:sharder:store:_:)``, and
  ///   `invalidChange` for a negative `drain` or more `keys` than ``LockRing/listedKeyLimit``.
  public func withLocks<Algorithm, Result>(
    prefix: String,
    majorityOf: Int? = nil,
    placement: PeerSharder<Algorithm>,
    evenly keys: [String] = [],
    drain: Duration? = nil,
    sharder: (any Sharder<Peer>)? = nil,
    store: (any LockStore)? = nil,
    _ body: (LockRing) async throws -> Result
  ) async throws -> Result {
    let rules = try RingRules(
      prefix: prefix,
      fallback: sharder,
      placement: placement.current,
      evenKeys: keys,
      majorityOf: majorityOf
    )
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
  public static var lockRingLimit: Int { ReservedKeys.ringLimit }

  static func check(drain: Duration) throws(NodeError) {
    guard drain < .zero else { return }
    throw NodeError(.invalidChange, value: "\(drain)", reason: "a drain period can't be negative")
  }
}
