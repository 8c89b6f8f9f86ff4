/// Gives each member its fair share of keys, rounded up or down, with as few moves as possible.
///
/// The assignment doesn't change while keys move to their assigned owners. Nodes therefore agree on
/// the assignment even if they have seen different parts of those moves. Keys and members are
/// identified by indexes, which must be the same on all nodes.
package struct EvenShares {
  /// For each member, how many more keys it may get, and whether its share may still be rounded up.
  private var shares: [(room: Int, mayRoundUp: Bool)] = []
  /// The number of keys that remain after all shares are rounded down.
  private var spareCount: Int

  /// Computes the owner of each key; every owner is nil if all weights are zero.
  ///
  /// - Parameters:
  ///   - keyCount: The number of keys.
  ///   - weights: The weight of each member; zero for a member that owns no keys.
  ///   - firstHolder: Returns a key's holder, if the predicate accepts it.
  ///   - firstCandidate: Returns the first accepted member in a key's preference order.
  /// - Returns: The owner of each key.
  package static func owners(
    keyCount: Int,
    weights: [Int],
    firstHolder: (_ key: Int, (Int) -> Bool) -> Int?,
    firstCandidate: (_ key: Int, (Int) -> Bool) -> Int?
  ) -> [Int?] {
    var shares = EvenShares(keyCount: keyCount, weights: weights)
    var owners = (0..<keyCount).map { key in firstHolder(key) { shares.assignKey(to: $0) } }
    for key in owners.indices where owners[key] == nil {
      // A sharder's preference order may omit some peers, so fall back to any member with capacity.
      owners[key] =
        firstCandidate(key) { shares.assignKey(to: $0) }
        ?? weights.indices.first { shares.assignKey(to: $0) }
    }
    return owners
  }

  private init(keyCount: Int, weights: [Int]) {
    let total = max(1, weights.reduce(0, +))
    spareCount = keyCount
    for weight in weights {
      let (share, remainder) = (keyCount * weight).quotientAndRemainder(dividingBy: total)
      shares.append((share, remainder > 0))
      spareCount -= share
    }
  }

  /// Assigns one more key to a member, or returns false if the member is at capacity.
  private mutating func assignKey(to member: Int) -> Bool {
    if shares[member].room > 0 {
      shares[member].room -= 1
    } else {
      guard shares[member].mayRoundUp, spareCount > 0 else { return false }
      shares[member].mayRoundUp = false
      spareCount -= 1
    }
    return true
  }
}
