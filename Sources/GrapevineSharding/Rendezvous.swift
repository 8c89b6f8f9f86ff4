import GrapevineHashing

/// Rendezvous hashing: each peer has a score for each key, and the best score determines the owner
/// (Thaler and Ravishankar, 1998).
///
/// Placement matches ckit's `shard.Rendezvous` bit for bit if all weights are equal. Otherwise
/// shares are proportional to the weights (Schindelhauer and Schomaker, 2005), and changing a
/// peer's weight only moves keys to or from that peer.
///
/// The algorithm uses 8 bytes per peer, or 24 if weights differ.
///
/// - Complexity: O(peers) for each of the first 16 owners, and O(peers × log(peers)) for all
///   remaining owners together.
public struct Rendezvous<Peer: ShardPeer>: Sharder {
  @usableFromInline var placement: Placement<Peer, RendezvousTable>

  /// Creates a sharder without peers.
  public init() {
    placement = Placement(())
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
  public var fingerprint: UInt64 { placement.fingerprint(algorithm: 2 << 32) }
}
