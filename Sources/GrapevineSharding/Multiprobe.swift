import GrapevineHashing

/// Multi-probe consistent hashing: each peer has one token, and the token closest to any of a key's
/// 21 probes determines the owner (Appleton and O'Reilly, 2015).
///
/// Placement matches ckit's `shard.Multiprobe` bit for bit. The algorithm uses at most 20 bytes per
/// peer, but some peers get less than half of an even share. If a key's owner is removed, the key
/// does not always move to the second owner. Weights are ignored.
///
/// - Complexity: O(1) to find an owner, with 21 probes; O(peers) to replace the peers.
public struct Multiprobe<Peer: ShardPeer>: Sharder, PlacementSharder {
  @usableFromInline var placement: Placement<Peer, MultiprobeTable>

  /// Creates a sharder without peers.
  public init() {
    placement = Placement(())
  }

  /// A hash of the algorithm and of every peer property that affects placement, except zones.
  ///
  /// Two sharders with equal fingerprints place every key identically, except with a probability of
  /// 2⁻⁶⁴. Send the fingerprint with a request to detect that two nodes see different members.
  ///
  /// - Complexity: O(number of peers).
  public var fingerprint: UInt64 { placement.fingerprint(algorithm: 3 << 32) }
}
