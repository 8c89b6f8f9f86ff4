/// A sorted index from member keys to slots that supports rank queries and range fingerprints.
///
/// Keys are stored in blocks of at most 64. Each block caches its rank, the sum of its members'
/// fingerprint contributions, and a bitmap of its live members. Inserting or removing a member,
/// summing a range and finding the n-th live member therefore don't scan all members. One level of
/// blocks is enough: 100,000 members need about 2,000 blocks, whose ranks are updated in half a
/// microsecond.
struct MemberOrder: Sendable {
  /// The block and index of a key; valid until a member is added or removed.
  struct Spot {
    var block: Int
    var index: Int
  }

  /// A key and its slot, stored as 32-bit words so that an item needs 12 bytes instead of 16.
  struct Place {
    private let low: UInt32
    private let high: UInt32
    private let shortSlot: UInt32

    init(key: MemberKey, slot: Int) {
      low = UInt32(truncatingIfNeeded: key.rawValue)
      high = UInt32(truncatingIfNeeded: key.rawValue >> 32)
      shortSlot = UInt32(slot)
    }

    var key: MemberKey { MemberKey(rawValue: UInt64(high) << 32 | UInt64(low)) }
    var slot: Int { Int(shortSlot) }
  }

  fileprivate struct Block {
    /// The lowest key in the block.
    var lower: MemberKey
    /// The number of members in all preceding blocks.
    var rank: Int
    /// The number of live members in all preceding blocks.
    var liveRank: Int
    var sum: UInt64
    /// One bit per item, set while its member is live.
    var live: UInt64
    var places: ContiguousArray<Place>
  }

  static let blockLimit = 64
  /// The number of items by which a block's capacity grows.
  private static let growth = 8

  private(set) var count = 0
  private(set) var liveCount = 0
  private var blocks: ContiguousArray<Block> = []
}

// MARK: Reading

extension MemberOrder {
  subscript(spot: Spot) -> Place { blocks[spot.block].places[spot.index] }

  /// Returns the location of `key`, if it is present.
  ///
  /// - Complexity: O(log(`count`)), like all lookups in this type.
  func find(_ key: MemberKey) -> Spot? {
    let spot = spot(atOrAbove: key)
    guard spot.block < blocks.count, self[spot].key == key else { return nil }
    return spot
  }

  /// Returns the number of members with a key below `key`.
  func rank(atOrAbove key: MemberKey) -> Int { cursor(atOrAbove: key).rank }

  /// Returns the number of live members with a key below `key`.
  func liveRank(atOrAbove key: MemberKey) -> Int {
    let spot = spot(atOrAbove: key)
    guard spot.block < blocks.count else { return liveCount }
    let before = blocks[spot.block].live & ((1 << UInt64(spot.index)) - 1)
    return blocks[spot.block].liveRank + before.nonzeroBitCount
  }

  /// The item at index `rank` in key order.
  subscript(rank rank: Int) -> Place {
    precondition((0..<count).contains(rank), "rank \(rank) of \(count)")
    let block = lastBlock { $0.rank <= rank }
    return blocks[block].places[rank - blocks[block].rank]
  }

  /// The item at index `rank` in key order, counting only live members.
  subscript(liveRank rank: Int) -> Place {
    precondition((0..<liveCount).contains(rank), "live rank \(rank) of \(liveCount)")
    // If several blocks have the same live rank, only the last one can contain a live member.
    let block = lastBlock { $0.liveRank <= rank }
    var live = blocks[block].live
    for _ in 0..<rank - blocks[block].liveRank { live &= live - 1 }
    return blocks[block].places[live.trailingZeroBitCount]
  }

  /// Returns the wrapping sum of the fingerprint contributions in a range of ranks.
  ///
  /// - Complexity: O(blocks in the range), plus the members of at most two blocks.
  func sum(of ranks: Range<Int>, in store: MemberStore) -> UInt64 {
    var sum: UInt64 = 0
    forEachBlock(in: ranks) { block, part in
      if part.count == block.places.count {
        sum &+= block.sum
      } else {
        sum &+= block.sum(of: part, in: store)
      }
      return true
    }
    return sum
  }

  /// Calls `body` with the items in a range of ranks, in order, until it returns false.
  func forEach(in ranks: Range<Int>, _ body: (Place) -> Bool) {
    forEachBlock(in: ranks) { block, part in part.allSatisfy { body(block.places[$0]) } }
  }

  private func forEachBlock(in ranks: Range<Int>, _ body: (Block, Range<Int>) -> Bool) {
    guard !ranks.isEmpty else { return }
    var number = lastBlock { $0.rank <= ranks.lowerBound }
    while number < blocks.count, blocks[number].rank < ranks.upperBound {
      let start = blocks[number].rank
      let part = (start..<start + blocks[number].places.count).clamped(to: ranks)
      guard body(blocks[number], part.lowerBound - start..<part.upperBound - start) else { return }
      number += 1
    }
  }

  /// Returns the first location at or above `key`; its block is `blocks.count` if there is none.
  private func spot(atOrAbove key: MemberKey) -> Spot {
    guard let last = blocks.indices.last else { return Spot(block: 0, index: 0) }
    let block = lastBlock { $0.lower <= key }
    let index = blocks[block].index(atOrAbove: key)
    guard index == blocks[block].places.count else { return Spot(block: block, index: index) }
    return block < last ? Spot(block: block + 1, index: 0) : Spot(block: blocks.count, index: 0)
  }

  /// Returns the index of the last block that satisfies `isBefore`, or 0 if none does.
  ///
  /// This is a binary search: the blocks that satisfy `isBefore` must precede all others.
  @inline(__always)
  private func lastBlock(where isBefore: (Block) -> Bool) -> Int {
    var lower = 0
    var upper = blocks.count
    while upper - lower > 1 {
      let middle = (lower + upper) / 2
      if isBefore(blocks[middle]) { lower = middle } else { upper = middle }
    }
    return lower
  }
}

extension MemberOrder.Block {
  fileprivate func sum(of indices: Range<Int>, in store: MemberStore) -> UInt64 {
    indices.reduce(0) { $0 &+ store.contribution(places[$1].slot, key: places[$1].key) }
  }

  fileprivate func index(atOrAbove key: MemberKey) -> Int {
    var lower = 0
    var upper = places.count
    while lower < upper {
      let middle = (lower + upper) / 2
      if places[middle].key < key { lower = middle + 1 } else { upper = middle }
    }
    return lower
  }
}

// MARK: Iterating

extension MemberOrder {
  /// The state of an iteration in ascending key order; valid until a member is added or removed.
  struct Cursor {
    fileprivate var spot: Spot
    /// The number of members before the cursor.
    fileprivate(set) var rank: Int
  }

  func cursor(atOrAbove key: MemberKey) -> Cursor {
    let spot = spot(atOrAbove: key)
    let rank = spot.block < blocks.count ? blocks[spot.block].rank + spot.index : count
    return Cursor(spot: spot, rank: rank)
  }

  /// Advances `cursor` past `key`.
  ///
  /// - Returns: The ranks of the lower keys that were skipped, and the slot of `key` if present.
  /// - Complexity: O(1) if no key is skipped.
  @inline(__always)
  func move(_ cursor: inout Cursor, past key: MemberKey) -> (passed: Range<Int>, slot: Int?) {
    let start = cursor.rank
    if start < count, self[cursor.spot].key < key { cursor = self.cursor(atOrAbove: key) }
    let (spot, passed) = (cursor.spot, start..<cursor.rank)
    guard cursor.rank < count, self[spot].key == key else { return (passed, nil) }
    cursor.rank += 1
    cursor.spot.index += 1
    if cursor.spot.index == blocks[spot.block].places.count {
      cursor.spot = Spot(block: spot.block + 1, index: 0)
    }
    return (passed, self[spot].slot)
  }
}

// MARK: Changing

extension MemberOrder {
  /// Inserts a key that is not present yet.
  ///
  /// - Complexity: O(blocks), like a removal.
  mutating func insert(_ place: Place, isLive: Bool, in store: MemberStore) {
    if blocks.isEmpty {
      blocks.append(Block(lower: place.key, rank: 0, liveRank: 0, sum: 0, live: 0, places: []))
    }
    var number = lastBlock { $0.lower <= place.key }
    if blocks[number].places.count == Self.blockLimit {
      split(number, in: store)
      if blocks[number + 1].lower <= place.key { number += 1 }
    }
    let index = blocks[number].index(atOrAbove: place.key)
    blocks[number].insert(place, at: index, isLive: isLive, growth: Self.growth)
    blocks[number].sum &+= store.contribution(place.slot, key: place.key)
    moveRanks(after: number, by: 1, live: isLive ? 1 : 0)
  }

  mutating func remove(_ spot: Spot, contribution: UInt64) {
    blocks[spot.block].sum &-= contribution
    let isLive = blocks[spot.block].remove(at: spot.index)
    moveRanks(after: spot.block, by: -1, live: isLive ? -1 : 0)
    if blocks[spot.block].places.isEmpty { blocks.remove(at: spot.block) }
  }

  /// Updates a member's slot after its record has moved.
  mutating func setSlot(_ spot: Spot, _ slot: Int) {
    blocks[spot.block].places[spot.index] = Place(key: self[spot].key, slot: slot)
  }

  /// Adds the change in a member's fingerprint contribution to its block's sum.
  mutating func add(_ difference: UInt64, toSumOf key: MemberKey) {
    blocks[lastBlock { $0.lower <= key }].sum &+= difference
  }

  mutating func setLive(_ spot: Spot, _ isLive: Bool) {
    let bit: UInt64 = 1 << UInt64(spot.index)
    guard (blocks[spot.block].live & bit != 0) != isLive else { return }
    blocks[spot.block].live ^= bit
    moveRanks(after: spot.block, by: 0, live: isLive ? 1 : -1)
  }

  private mutating func moveRanks(after number: Int, by difference: Int, live: Int) {
    count += difference
    liveCount += live
    for later in number + 1..<max(blocks.count, number + 1) {
      blocks[later].rank += difference
      blocks[later].liveRank += live
    }
  }

  /// Moves the upper half of a block into a new block.
  private mutating func split(_ number: Int, in store: MemberStore) {
    let half = Self.blockLimit / 2
    let upper = blocks[number].places[half...]
    var block = Block(
      lower: upper[half].key,
      rank: blocks[number].rank + half,
      liveRank: 0,
      sum: blocks[number].sum(of: upper.indices, in: store),
      live: blocks[number].live >> UInt64(half),
      places: []
    )
    block.places.reserveCapacity(half + Self.growth)
    block.places.append(contentsOf: upper)
    var lower: ContiguousArray<Place> = []
    lower.reserveCapacity(half + Self.growth)
    lower.append(contentsOf: blocks[number].places[..<half])
    blocks[number].places = lower
    blocks[number].sum &-= block.sum
    blocks[number].live &= (1 << UInt64(half)) - 1
    block.liveRank = blocks[number].liveRank + blocks[number].live.nonzeroBitCount
    blocks.insert(block, at: number + 1)
  }
}

extension MemberOrder.Block {
  fileprivate mutating func insert(
    _ place: MemberOrder.Place,
    at index: Int,
    isLive: Bool,
    growth: Int
  ) {
    if places.count == places.capacity { places.reserveCapacity(places.count + growth) }
    places.insert(place, at: index)
    let below = live & ((1 << UInt64(index)) - 1)
    live = below | (live & ~below) << 1 | (isLive ? 1 << UInt64(index) : 0)
    lower = places[0].key
  }

  /// Removes an item and returns whether its member was live.
  fileprivate mutating func remove(at index: Int) -> Bool {
    let bit: UInt64 = 1 << UInt64(index)
    let isLive = live & bit != 0
    let below = live & (bit - 1)
    live = below | (live & ~(bit | (bit - 1))) >> 1
    places.remove(at: index)
    if let first = places.first { lower = first.key }
    return isLive
  }
}

extension MemberOrder {
  /// Throws if the blocks' sums, ranks or order are inconsistent with their items.
  func verifyInvariants(in store: MemberStore) throws(BrokenInvariant) {
    var rank = 0
    var liveRank = 0
    var last: MemberKey?
    for block in blocks {
      try require(!block.places.isEmpty, "a block is empty")
      try require(block.places.count <= Self.blockLimit, "a block of \(block.places.count)")
      try require(block.lower == block.places[0].key, "a block begins elsewhere")
      try require(block.rank == rank && block.liveRank == liveRank, "a block's rank is stale")
      try require(
        block.sum == block.sum(of: block.places.indices, in: store),
        "a block's sum is stale"
      )
      try require(
        block.live.leadingZeroBitCount >= UInt64.bitWidth - block.places.count,
        "a member lives that is not there"
      )
      for place in block.places {
        try require(last.map { $0 < place.key } ?? true, "keys are not in order")
        last = place.key
      }
      rank += block.places.count
      liveRank += block.live.nonzeroBitCount
    }
    try require(rank == count && liveRank == liveCount, "counts differ")
  }
}
