import GrapevineHashing

/// The keys that change their owner between two placements.
public struct OwnershipDifference: Hashable, Sendable {
  /// The keys that move from one peer to another.
  public struct Move: Hashable, Sendable {
    /// The previous owner's name; nil if there was none.
    public let from: String?
    /// The new owner's name; nil if there is none.
    public let to: String?
    /// The fraction of all keys that make this move, from 0 to 1.
    public let share: Double
  }

  /// A range of keys on a ring that moves from one peer to another.
  public struct Arc: Hashable, Sendable {
    /// The keys in the arc; an arc never wraps around the end of the ring.
    public let range: ClosedRange<ShardKey>
    /// The previous owner's name; nil if there was none.
    public let from: String?
    /// The new owner's name; nil if there is none.
    public let to: String?
  }

  /// All moves, sorted by the bytes of ``Move/from`` and then ``Move/to``.
  public let moves: [Move]
  /// All arcs in ascending order; only ``HashRing/difference(to:for:)`` computes arcs.
  public let arcs: [Arc]

  /// The fraction of all keys that move, 0 to 1.
  public var movedShare: Double { moves.reduce(0) { $0 + $1.share } }

  /// Returns the moves to the peer `name`.
  public func gains(of name: String) -> [Move] {
    moves.filter { $0.to?.utf8.elementsEqual(name.utf8) == true }
  }

  /// Returns the moves away from the peer `name`.
  public func losses(of name: String) -> [Move] {
    moves.filter { $0.from?.utf8.elementsEqual(name.utf8) == true }
  }
}

extension HashRing {
  /// Returns the exact moves and arcs that result from replacing this ring with `other`.
  ///
  /// - Complexity: O(tokens of both rings).
  public func difference(
    to other: HashRing,
    for operation: ShardOperation
  ) -> OwnershipDifference {
    let names = (placement.peers(for: operation) + other.placement.peers(for: operation))
      .map(\.name)
    var tally = MoveTally(names: names)
    let comparison = HashRingComparison(
      before: placement.table(for: operation).tokens,
      beforeIDs: tally.ids(of: names.prefix(placement.peers(for: operation).count)),
      after: other.placement.table(for: operation).tokens,
      afterIDs: tally.ids(of: names.dropFirst(placement.peers(for: operation).count))
    )
    var runs: [HashRingComparison.Run] = []
    comparison.forEachRun { run in
      tally.add(run.from, run.to, count: UInt128(run.last - run.first) + 1)
      // Merge adjacent runs with the same old and new owner into one arc.
      if let last = runs.last, last.last &+ 1 == run.first, last.from == run.from,
        last.to == run.to
      {
        runs[runs.count - 1].last = run.last
      } else {
        runs.append(run)
      }
    }
    return OwnershipDifference(
      moves: tally.moves(outOf: 18_446_744_073_709_551_616),
      arcs: runs.map { run in
        OwnershipDifference.Arc(
          range: ShardKey(rawValue: run.first)...ShardKey(rawValue: run.last),
          from: tally.name(run.from),
          to: tally.name(run.to)
        )
      }
    )
  }
}

/// Walks two rings in parallel to find the key ranges whose owner differs.
private struct HashRingComparison {
  /// A contiguous range of keys whose owner changed.
  struct Run {
    let first: UInt64
    var last: UInt64
    let from: Int
    let to: Int
  }

  let before: TokenTable
  let beforeIDs: [Int]
  let after: TokenTable
  let afterIDs: [Int]

  func forEachRun(_ body: (Run) -> Void) {
    var first: UInt64 = 0
    var (index, otherIndex) = (0, 0)
    while true {
      // Neither ring's owner changes before the next token on either ring.
      let last = min(Self.token(before, index), Self.token(after, otherIndex))
      let from = Self.owner(before, index, beforeIDs)
      let to = Self.owner(after, otherIndex, afterIDs)
      if from != to { body(Run(first: first, last: last, from: from, to: to)) }
      guard last < .max else { return }
      first = last + 1
      while index < before.count, before.tokens[index] <= last { index += 1 }
      while otherIndex < after.count, after.tokens[otherIndex] <= last { otherIndex += 1 }
    }
  }

  private static func token(_ tokens: TokenTable, _ index: Int) -> UInt64 {
    index < tokens.count ? tokens.tokens[index] : .max
  }

  /// Returns the ID of the owner of the token at `index`, wrapping to the first token at the end.
  private static func owner(_ tokens: TokenTable, _ index: Int, _ ids: [Int]) -> Int {
    guard tokens.count > 0 else { return MoveTally.noPeer }
    return ids[Int(tokens.owners[index < tokens.count ? index : 0])]
  }
}

extension Sharder {
  /// Returns which of `keys` move if this placement is replaced by `other`.
  ///
  /// Use this method for algorithms other than ``HashRing``, which have no arcs. If `keys` is a
  /// sample, the shares are estimates.
  ///
  /// - Complexity: O(keys × the cost of finding an owner).
  public func difference(
    to other: Self,
    for operation: ShardOperation,
    among keys: some Collection<ShardKey>
  ) -> OwnershipDifference {
    var tally = MoveTally(names: (peers + other.peers).map(\.name))
    for key in keys {
      let from = tally.id(of: try? owner(of: key, for: operation).name)
      let to = tally.id(of: try? other.owner(of: key, for: operation).name)
      if from != to { tally.add(from, to, count: 1) }
    }
    return OwnershipDifference(moves: tally.moves(outOf: Double(max(1, keys.count))), arcs: [])
  }
}

/// Counts the moved keys for each pair of old and new owner.
///
/// Peer IDs follow the byte order of the names, and `noPeer` sorts before all of them.
private struct MoveTally {
  static let noPeer = -1

  private struct Pair: Hashable {
    let from: Int
    let to: Int
  }

  private var names: [String] = []
  private var counts: [Pair: UInt128] = [:]

  init(names unsorted: [String]) {
    for name in unsorted.sorted(by: { compareBytes($0, $1) < 0 }) {
      if let last = names.last, compareBytes(last, name) == 0 { continue }
      names.append(name)
    }
  }

  func ids(of names: some Sequence<String>) -> [Int] { names.map { id(of: $0) } }

  /// Returns the ID of `name`; nil and unknown names map to `noPeer`.
  func id(of name: String?) -> Int {
    guard let name else { return Self.noPeer }
    var (lower, upper) = (0, names.count)
    while lower < upper {
      let middle = (lower + upper) / 2
      let comparison = compareBytes(names[middle], name)
      if comparison == 0 { return middle }
      if comparison < 0 { lower = middle + 1 } else { upper = middle }
    }
    return Self.noPeer
  }

  func name(_ id: Int) -> String? { id == Self.noPeer ? nil : names[id] }

  mutating func add(_ from: Int, _ to: Int, count: UInt128) {
    counts[Pair(from: from, to: to), default: 0] += count
  }

  func moves(outOf total: Double) -> [OwnershipDifference.Move] {
    counts.sorted { ($0.key.from, $0.key.to) < ($1.key.from, $1.key.to) }.map { pair, count in
      OwnershipDifference.Move(
        from: name(pair.from),
        to: name(pair.to),
        share: Double(count) / total
      )
    }
  }
}
