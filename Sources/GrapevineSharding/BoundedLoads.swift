/// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2016): if a peer is
/// at capacity, the next owner gets the key.
///
/// No peer has more than ⌈`percentOfAverage` / 100 × keys / peers⌉ keys. The closer this limit is
/// to the average, the more keys move when peers or keys come and go. A `percentOfAverage` of 125
/// is a common compromise.
extension Sharder {
  /// Returns the owner of each of `keys`, in their order, with no peer above its capacity.
  ///
  /// The result depends only on the set of keys and the peers, not on the order of `keys`.
  ///
  /// - Complexity: O(keys × log(keys)), plus O(peers at capacity) for each key.
  /// - Throws: ``ShardingError/invalidLoadLimit(percent:)`` if `percentOfAverage` is below 100, or
  ///   ``ShardingError/notEnoughNodes(needed:available:)`` if no peer is eligible for `operation`.
  public func owners(
    ofAll keys: [ShardKey],
    for operation: ShardOperation,
    percentOfAverage: Int
  ) throws(ShardingError) -> [Peer] {
    guard !keys.isEmpty else { return [] }
    let limit = try loadLimit(keys.count, operation, percentOfAverage)
    var loads: [PeerName: Int] = [:]
    var owners = [Peer?](repeating: nil, count: keys.count)
    for index in keys.indices.sorted(by: { (keys[$0], $0) < (keys[$1], $1) }) {
      forEachOwner(of: keys[index], for: operation) { peer in
        let isAssigned = loads[PeerName(peer.name), default: 0].increment(ifBelow: limit)
        if isAssigned { owners[index] = peer }
        return !isAssigned
      }
    }
    return owners.compactMap(\.self)
  }

  /// Returns the owner of one more key, given how many keys each peer has already.
  ///
  /// Use this for short-lived keys, such as requests and sessions. Record each key's owner, because
  /// the result depends on the current load and a later lookup may differ.
  ///
  /// `load` returns the number of keys that a peer has, and `totalLoad` is the sum over all peers.
  ///
  /// - Throws: ``ShardingError/invalidLoadLimit(percent:)`` if `percentOfAverage` is below 100, or
  ///   ``ShardingError/notEnoughNodes(needed:available:)`` if no peer is eligible for `operation`.
  public func owner(
    of key: ShardKey,
    for operation: ShardOperation,
    percentOfAverage: Int,
    totalLoad: Int,
    load: (Peer) -> Int
  ) throws(ShardingError) -> Peer {
    let limit = try loadLimit(max(0, totalLoad) &+ 1, operation, percentOfAverage)
    var owner: Peer?
    forEachOwner(of: key, for: operation) { peer in
      guard load(peer) < limit else { return true }
      owner = peer
      return false
    }
    // All peers can be at capacity only if their loads add up to more than `totalLoad`.
    if let owner { return owner }
    return try self.owner(of: key, for: operation)
  }

  private func loadLimit(
    _ count: Int,
    _ operation: ShardOperation,
    _ percent: Int
  ) throws(ShardingError) -> Int {
    guard percent >= 100 else { throw .invalidLoadLimit(percent: percent) }
    let available = eligibleCount(for: operation)
    guard available > 0 else { throw .notEnoughNodes(needed: 1, available: 0) }
    let (product, overflow) = percent.multipliedReportingOverflow(by: count)
    guard !overflow, count > 0 else { return .max }
    let divisor = 100 * available
    return product / divisor + (product % divisor > 0 ? 1 : 0)
  }
}

extension Int {
  /// Increments the value if it is below `limit`; returns whether it did.
  fileprivate mutating func increment(ifBelow limit: Int) -> Bool {
    guard self < limit else { return false }
    self += 1
    return true
  }
}
