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
public struct HashRing<Peer: ShardPeer>: Sharder, PlacementSharder {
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
