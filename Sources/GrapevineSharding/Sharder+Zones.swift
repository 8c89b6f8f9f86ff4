// Spreads a key's owners over zones, and orders them for a caller in one of those zones.
extension Sharder {
  /// Returns `count` different peers that own `key`; `acrossZones` spreads them evenly over zones.
  ///
  /// - Throws: As ``owners(of:count:for:)``.
  /// - Complexity: O(number of peers).
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool
  ) throws(ShardingError) -> [Peer] {
    let zones = ZoneTable(acrossZones ? peers.filter { $0.state.isEligible(for: operation) } : [])
    guard var spread = ZoneSpread(count: count, zones) else {
      return try owners(of: key, count: count, for: operation)
    }
    var offered: [Peer] = []
    forEachOwner(of: key, for: operation) { peer in
      offered.append(peer)
      return zones.numberByZone[peer.zone].map { spread.offer(offered.count - 1, in: $0) } ?? true
    }
    return spread.owners(among: offered)
  }

  /// Returns the same owners as ``owners(of:count:for:acrossZones:)``, those in `zone` first.
  ///
  /// A `zone` of nil leaves the order unchanged.
  ///
  /// - Throws: As ``owners(of:count:for:)``.
  @inlinable
  public func owners(
    of key: ShardKey,
    count: Int,
    for operation: ShardOperation,
    acrossZones: Bool = false,
    preferring zone: String?
  ) throws(ShardingError) -> [Peer] {
    let owners = try owners(of: key, count: count, for: operation, acrossZones: acrossZones)
    guard let zone else { return owners }
    return owners.filter { $0.zone == zone } + owners.filter { $0.zone != zone }
  }
}
