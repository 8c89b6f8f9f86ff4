/// A sharder that forwards its lookups to a ``Placement``.
///
/// The public members below are the ``Sharder`` methods of all built-in algorithms. They are always
/// inlined, so that each algorithm gets a copy that calls its own table directly.
@usableFromInline
protocol PlacementSharder: Sharder {
  associatedtype Table: PlacementTable

  var placement: Placement<Peer, Table> { get set }
}

extension PlacementSharder {
  /// All peers except viewers, sorted by the bytes of their names.
  @inlinable @inline(__always)
  public var peers: [Peer] { placement.readers }

  /// The size of the lookup tables in bytes, excluding the peers themselves.
  public var memorySize: Int { placement.memorySize }

  /// Replaces all peers; their order does not matter.
  @inlinable @inline(__always)
  public mutating func replacePeers(with peers: some Sequence<Peer>) {
    placement.replacePeers(with: peers)
  }

  /// Returns the peer that owns `key`.
  @inlinable @inline(__always)
  public func owner(of key: ShardKey, for operation: ShardOperation) throws(ShardingError) -> Peer {
    try placement.owner(of: key, for: operation)
  }

  /// Returns `count` different peers that own `key`, in order of preference.
  @inlinable @inline(__always)
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation
  ) throws(ShardingError) -> [Peer] {
    try placement.owners(of: key, count: count, for: operation)
  }

  /// Returns `count` different peers that own `key`; `acrossZones` spreads them evenly over zones.
  @inlinable @inline(__always)
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool
  ) throws(ShardingError) -> [Peer] {
    try placement.owners(of: key, count: count, for: operation, acrossZones: acrossZones)
  }

  /// Calls `body` with each owner of `key` in order of preference, until it returns false.
  @inlinable @inline(__always)
  public func forEachOwner(of key: ShardKey, for operation: ShardOperation, _ body: (Peer) -> Bool)
  {
    placement.forEachOwner(of: key, for: operation, body)
  }

  /// Returns how many peers are eligible for `operation`.
  @inlinable @inline(__always)
  public func eligibleCount(for operation: ShardOperation) -> Int {
    placement.peers(for: operation).count
  }
}
