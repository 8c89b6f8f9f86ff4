/// A consistent hashing algorithm together with the peers that it distributes keys over.
///
/// Sharders have value semantics. Copies are cheap, and replacing the peers of one copy doesn't
/// affect the others.
public protocol Sharder<Peer>: Sendable {
  associatedtype Peer: ShardPeer

  /// All peers except viewers, sorted by the bytes of their names.
  var peers: [Peer] { get }

  /// The size of the lookup tables in bytes, excluding the peers themselves.
  var memorySize: Int { get }

  /// Replaces all peers; their order does not matter.
  mutating func replacePeers(with peers: some Sequence<Peer>)

  /// Returns the peer that owns `key`.
  ///
  /// - Throws: ``ShardingError/notEnoughNodes(needed:available:)`` if no peer is eligible for
  ///   `operation`.
  func owner(of key: ShardKey, for operation: ShardOperation) throws(ShardingError) -> Peer

  /// Returns `count` different peers that own `key`, in order of preference.
  ///
  /// - Throws: ``ShardingError/notEnoughNodes(needed:available:)`` if fewer than `count` peers are
  ///   eligible for `operation`, or ``ShardingError/negativeCount(_:)`` if `count` is negative.
  func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation
  ) throws(ShardingError) -> [Peer]

  /// Returns `count` different peers that own `key`; `acrossZones` spreads them evenly over zones.
  ///
  /// No zone gets a second owner before each zone has one, and so on. The first owner is always
  /// that of ``owner(of:for:)``.
  ///
  /// - Throws: As ``owners(of:count:for:)``.
  func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool
  ) throws(ShardingError) -> [Peer]

  /// Calls `body` with each owner of `key` in order of preference, until it returns false.
  func forEachOwner(of key: ShardKey, for operation: ShardOperation, _ body: (Peer) -> Bool)

  /// Returns how many peers are eligible for `operation`.
  func eligibleCount(for operation: ShardOperation) -> Int

  /// A hash of the algorithm and of every peer property that affects placement, except zones.
  ///
  /// Two sharders with equal fingerprints place every key identically, except with a probability of
  /// 2⁻⁶⁴. Send the fingerprint with a request to detect that two nodes see different members.
  ///
  /// - Complexity: O(number of peers).
  var fingerprint: UInt64 { get }
}
