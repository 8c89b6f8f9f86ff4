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
public struct Rendezvous<Peer: ShardPeer>: Sharder, PlacementSharder {
  @usableFromInline var placement: Placement<Peer, RendezvousTable>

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
  public var fingerprint: UInt64 { placement.fingerprint(algorithm: 2 << 32) }
}
