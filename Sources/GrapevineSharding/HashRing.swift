import GrapevineHashing

/// A hash ring on which each peer has many tokens, and the next token after a key determines the
/// key's owner (Karger et al., 1997).
///
/// Placement matches ckit's `shard.Ring` bit for bit. A key's additional owners are the next
/// distinct peers on the ring, so if the owner is removed, the second owner takes over the key.
///
/// More tokens even out the shares but use more memory: each token takes 12 bytes, plus up to 8 for
/// the index.
///
/// A peer's ``ShardPeer/weight`` scales its number of tokens, but every peer has at least one
/// token. If a ring would have more than 2²⁶ tokens, every peer's token count is halved until the
/// total fits.
///
/// - Complexity: O(1) to find an owner, O(peers × tokens) to replace the peers.
public struct HashRing<Peer: ShardPeer>: Sharder {
  @usableFromInline var placement: Placement<Peer, HashRingTable>

  /// The number of tokens of a peer with the weight 100.
  public var tokensPerNode: Int { placement.settings }

  /// The largest value of ``tokensPerNode``.
  public static var tokenLimit: Int { TokenLimit.perNode }

  /// Creates a ring without peers; 256 or 512 tokens per node distribute keys well.
  ///
  /// - Throws: ``ShardingError/invalidTokenCount(_:)`` unless `tokensPerNode` is from 1 to
  ///   ``tokenLimit``.
  public init(tokensPerNode: Int) throws(ShardingError) {
    guard 1...Self.tokenLimit ~= tokensPerNode else { throw .invalidTokenCount(tokensPerNode) }
    placement = Placement(tokensPerNode)
  }

  /// All peers except viewers, sorted by the bytes of their names.
  @inlinable
  public var peers: [Peer] { placement.readers }

  /// The size of the lookup tables in bytes, excluding the peers themselves.
  public var memorySize: Int { placement.memorySize }

  /// Replaces all peers; their order does not matter.
  @inlinable
  public mutating func replacePeers(with peers: some Sequence<Peer>) {
    placement.replacePeers(with: peers)
  }

  /// Returns the peer that owns `key`.
  ///
  /// - Throws: ``ShardingError/notEnoughNodes(needed:available:)`` if no peer is eligible for
  ///   `operation`.
  @inlinable
  public func owner(
    of key: ShardKey,
    for operation: ShardOperation
  ) throws(ShardingError) -> Peer {
    try placement.owner(of: key, for: operation)
  }

  /// Returns `count` different peers that own `key`, in order of preference.
  ///
  /// - Throws: ``ShardingError/notEnoughNodes(needed:available:)`` if fewer than `count` peers are
  ///   eligible for `operation`, or ``ShardingError/negativeCount(_:)`` if `count` is negative.
  @inlinable
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation
  ) throws(ShardingError) -> [Peer] {
    try placement.owners(of: key, count: count, for: operation)
  }

  /// Returns `count` different peers that own `key`; `acrossZones` spreads them evenly over zones.
  ///
  /// - Throws: As ``owners(of:count:for:)``.
  @inlinable
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool
  ) throws(ShardingError) -> [Peer] {
    try placement.owners(of: key, count: count, for: operation, acrossZones: acrossZones)
  }

  /// Calls `body` with each owner of `key` in order of preference, until it returns false.
  @inlinable
  public func forEachOwner(
    of key: ShardKey,
    for operation: ShardOperation,
    _ body: (Peer) -> Bool
  ) {
    placement.forEachOwner(of: key, for: operation, body)
  }

  /// Returns how many peers are eligible for `operation`.
  @inlinable
  public func eligibleCount(for operation: ShardOperation) -> Int {
    placement.peers(for: operation).count
  }

  /// A hash of the algorithm and of every peer property that affects placement, except zones.
  ///
  /// Two sharders with equal fingerprints place every key identically, except with a probability of
  /// 2⁻⁶⁴. Send the fingerprint with a request to detect that two nodes see different members.
  ///
  /// - Complexity: O(number of peers).
  public var fingerprint: UInt64 {
    placement.fingerprint(algorithm: 1 << 32 | UInt64(tokensPerNode))
  }
}
