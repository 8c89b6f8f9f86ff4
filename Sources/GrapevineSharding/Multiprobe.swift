import GrapevineHashing

/// Multi-probe consistent hashing: each peer has one token, and the token closest to any of a key's
/// 21 probes determines the owner (Appleton and O'Reilly, 2015).
///
/// Placement matches ckit's `shard.Multiprobe` bit for bit. The algorithm uses at most 20 bytes per
/// peer, but some peers get less than half of an even share. If a key's owner is removed, the key
/// does not always move to the second owner. Weights are ignored.
///
/// - Complexity: O(1) to find an owner, with 21 probes; O(peers) to replace the peers.
public struct Multiprobe<Peer: ShardPeer>: Sharder {
  @usableFromInline var placement: Placement<Peer, MultiprobeTable>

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
  public var fingerprint: UInt64 { placement.fingerprint(algorithm: 3 << 32) }
}
