import GrapevineHashing

/// The lookup table for ``HashRing``, with many tokens per peer.
@usableFromInline
struct HashRingTable: PlacementTable {
  let tokens: TokenTable
  private let roster: Roster
  /// The number of tokens of each peer.
  private let counts: [Int]

  private var peerCount: Int { counts.count }

  @usableFromInline
  init(_ roster: Roster, _ tokensPerNode: Int) {
    (self.roster, counts) = (roster, Self.shares(ofWeights: roster.weights, tokensPerNode))
    tokens = Self.tokens(of: roster, counts: counts)
  }

  /// Hashes and sorts only the tokens of new peers, and of those whose weight has changed.
  @usableFromInline
  init(_ roster: Roster, _ tokensPerNode: Int, after previous: HashRingTable) {
    (self.roster, counts) = (roster, Self.shares(ofWeights: roster.weights, tokensPerNode))
    var (newCounts, index) = (counts, 0)
    var newOwners: [UInt32?] = Array(repeating: nil, count: previous.peerCount)
    for (old, entry) in previous.roster.entries.enumerated() {
      while index < counts.count, compareBytes(roster.entries[index].name, entry.name) < 0 {
        index += 1
      }
      guard index < counts.count, counts[index] == previous.counts[old],
        compareBytes(roster.entries[index].name, entry.name) == 0
      else { continue }
      (newOwners[old], newCounts[index]) = (UInt32(index), 0)
    }
    let (added, total) = (Self.tokens(of: roster, counts: newCounts), counts.reduce(0, +))
    tokens =
      added.count == total
      ? added : TokenTable(merging: previous.tokens, as: newOwners, with: added, count: total)
  }

  private static func tokens(of roster: Roster, counts: [Int]) -> TokenTable {
    let total = counts.reduce(0, +)
    var unsorted: [UInt64] = []
    var owners: [UInt32] = []
    unsorted.reserveCapacity(total)
    owners.reserveCapacity(total)
    for (index, count) in counts.enumerated() where count > 0 {
      // Token t is the hash of the name followed by the bytes 0 through t, each modulo 256.
      var stream = XXH64.Stream()
      stream.append(contentsOf: roster.entries[index].name.utf8)
      stream.appendNumbers(count, into: &unsorted)
      for _ in 0..<count { owners.append(UInt32(truncatingIfNeeded: index)) }
    }
    return TokenTable(unsorted: unsorted, owners: owners)
  }
}

extension HashRingTable {
  /// The maximum number of tokens on a ring.
  static let limit = 1 << 26

  @usableFromInline
  static func shares(ofWeights weights: [Int], _ tokensPerNode: Int) -> [Int] {
    tokenCounts(weights, tokensPerNode, limit: limit)
  }

  /// Returns each peer's token count, in proportion to its weight.
  ///
  /// All counts are halved until their sum fits within `limit`.
  static func tokenCounts(_ weights: [Int], _ tokensPerNode: Int, limit: Int) -> [Int] {
    var counts = weights.map { max(1, tokensPerNode * $0 / 100) }
    while counts.reduce(0, +) > max(limit, counts.count) {
      for index in counts.indices { counts[index] = max(1, counts[index] / 2) }
    }
    return counts
  }

  @usableFromInline
  var memorySize: Int { tokens.memorySize }

  @usableFromInline
  func owner(of key: UInt64) -> Int {
    let index = tokens.firstIndex(from: key)
    return Int(tokens.owners[index < tokens.count ? index : 0])
  }

  @usableFromInline
  func forEachOwner(of key: UInt64, _ body: (Int) -> Bool) {
    var index = tokens.firstIndex(from: key)
    var seen = SeenOwners(of: peerCount)
    while seen.count < peerCount {
      if index >= tokens.count { index = 0 }
      let owner = Int(tokens.owners[index])
      index += 1
      guard seen.insert(owner) else { continue }
      guard body(owner) else { return }
    }
  }
}
