/// A sorted index from member keys to slots that supports rank queries and range fingerprints.
///
/// Keys are stored in blocks of at most 64. Each block caches its rank, the sum of its members'
/// fingerprint contributions, and a bitmap of its live members. These caches avoid a scan of all
/// members when inserting or removing a member, summing a range, or finding the n-th live member.
///
/// One level of blocks is enough: 100,000 members need about 2,000 blocks, and updating all their
/// ranks takes half a microsecond.
struct MemberOrder: Sendable {
  /// The block and index of a key; valid until a member is added or removed.
  struct Location {
    var block: Int
    var index: Int
  }

  /// A key and its slot, stored as 32-bit words so that an item needs 12 bytes instead of 16.
  struct Item {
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
    var firstKey: MemberKey
    /// The number of members in all preceding blocks.
    var rank: Int
    /// The number of live members in all preceding blocks.
    var liveRank: Int
    var sum: UInt64
    /// One bit per item, set while its member is live.
    var liveBits: UInt64
    var items: ContiguousArray<Item>
  }

  static let blockLimit = 64
  /// The number of items by which a block's capacity grows.
  private static let growthStep = 8

  private(set) var count = 0
  private(set) var liveCount = 0
  private var blocks: ContiguousArray<Block> = []
}

// MARK: Reading

extension MemberOrder {
  subscript(location: Location) -> Item { blocks[location.block].items[location.index] }

  /// Returns the location of `key`, if it is present.
  ///
  /// - Complexity: O(log(`count`)), like all lookups in this type.
  func find(_ key: MemberKey) -> Location? {
    let location = self.location(atOrAbove: key)
    guard location.block < blocks.count, self[location].key == key else { return nil }
    return location
  }

  /// Returns the number of members with a key below `key`.
  func rank(atOrAbove key: MemberKey) -> Int { cursor(atOrAbove: key).rank }

  /// Returns the number of live members with a key below `key`.
  func liveRank(atOrAbove key: MemberKey) -> Int {
    let location = self.location(atOrAbove: key)
    guard location.block < blocks.count else { return liveCount }
    let before = blocks[location.block].liveBits & ((1 << UInt64(location.index)) - 1)
    return blocks[location.block].liveRank + before.nonzeroBitCount
  }

  /// The item at index `rank` in key order.
  subscript(rank rank: Int) -> Item {
    precondition((0..<count).contains(rank), "rank \(rank) of \(count)")
    let block = lastBlock { $0.rank <= rank }
    return blocks[block].items[rank - blocks[block].rank]
  }

  /// The item at index `rank` in key order, counting only live members.
  subscript(liveRank rank: Int) -> Item {
    precondition((0..<liveCount).contains(rank), "live rank \(rank) of \(liveCount)")
    // If several blocks have the same live rank, only the last one can contain a live member.
    let block = lastBlock { $0.liveRank <= rank }
    var live = blocks[block].liveBits
    for _ in 0..<rank - blocks[block].liveRank { live &= live - 1 }
    return blocks[block].items[live.trailingZeroBitCount]
  }

  /// Returns the wrapping sum of the fingerprint contributions in a range of ranks.
  ///
  /// - Complexity: O(blocks in the range), plus a scan of at most two partly covered blocks.
  func sum(of ranks: Range<Int>, in store: MemberStore) -> UInt64 {
    var sum: UInt64 = 0
    forEachBlock(in: ranks) { block, part in
      if part.count == block.items.count {
        sum &+= block.sum
      } else {
        sum &+= block.sum(of: part, in: store)
      }
      return true
    }
    return sum
  }

  /// Calls `body` with the items in a range of ranks, in order, until it returns false.
  func forEach(in ranks: Range<Int>, _ body: (Item) -> Bool) {
    forEachBlock(in: ranks) { block, part in part.allSatisfy { body(block.items[$0]) } }
  }

  private func forEachBlock(in ranks: Range<Int>, _ body: (Block, Range<Int>) -> Bool) {
    guard !ranks.isEmpty else { return }
    var blockIndex = lastBlock { $0.rank <= ranks.lowerBound }
    while blockIndex < blocks.count, blocks[blockIndex].rank < ranks.upperBound {
      let start = blocks[blockIndex].rank
      let part = (start..<start + blocks[blockIndex].items.count).clamped(to: ranks)
      guard body(blocks[blockIndex], part.lowerBound - start..<part.upperBound - start) else {
        return
      }
      blockIndex += 1
    }
  }

  /// Returns the location of the first key at or above `key`.
  ///
  /// If there is no such key, the location's `block` is `blocks.count`.
  private func location(atOrAbove key: MemberKey) -> Location {
    guard let last = blocks.indices.last else { return Location(block: 0, index: 0) }
    let block = lastBlock { $0.firstKey <= key }
    let index = blocks[block].index(atOrAbove: key)
    guard index == blocks[block].items.count else { return Location(block: block, index: index) }
    return block < last
      ? Location(block: block + 1, index: 0) : Location(block: blocks.count, index: 0)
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
    indices.reduce(0) { $0 &+ store.contributions[items[$1].slot] }
  }

  fileprivate func index(atOrAbove key: MemberKey) -> Int {
    var lower = 0
    var upper = items.count
    while lower < upper {
      let middle = (lower + upper) / 2
      if items[middle].key < key { lower = middle + 1 } else { upper = middle }
    }
    return lower
  }
}

// MARK: Iterating

extension MemberOrder {
  /// The state of an iteration in ascending key order; valid until a member is added or removed.
  struct Cursor {
    fileprivate var location: Location
    /// The number of members before the cursor.
    fileprivate(set) var rank: Int
  }

  func cursor(atOrAbove key: MemberKey) -> Cursor {
    let location = self.location(atOrAbove: key)
    let rank = location.block < blocks.count ? blocks[location.block].rank + location.index : count
    return Cursor(location: location, rank: rank)
  }

  /// Advances `cursor` past `key`.
  ///
  /// - Returns: The ranks of the lower keys that were skipped, and the slot of `key` if present.
  /// - Complexity: O(1) if no key is skipped.
  @inline(__always)
  func advance(_ cursor: inout Cursor, past key: MemberKey) -> (passed: Range<Int>, slot: Int?) {
    let start = cursor.rank
    if start < count, self[cursor.location].key < key { cursor = self.cursor(atOrAbove: key) }
    let (location, passed) = (cursor.location, start..<cursor.rank)
    guard cursor.rank < count, self[location].key == key else { return (passed, nil) }
    cursor.rank += 1
    cursor.location.index += 1
    if cursor.location.index == blocks[location.block].items.count {
      cursor.location = Location(block: location.block + 1, index: 0)
    }
    return (passed, self[location].slot)
  }
}

// MARK: Changing

extension MemberOrder {
  /// Inserts a key that is not present yet.
  ///
  /// - Complexity: O(blocks), like a removal.
  mutating func insert(_ item: Item, isLive: Bool, in store: MemberStore) {
    if blocks.isEmpty {
      blocks.append(Block(firstKey: item.key, rank: 0, liveRank: 0, sum: 0, liveBits: 0, items: []))
    }
    var blockIndex = lastBlock { $0.firstKey <= item.key }
    if blocks[blockIndex].items.count == Self.blockLimit {
      split(blockIndex, in: store)
      if blocks[blockIndex + 1].firstKey <= item.key { blockIndex += 1 }
    }
    let index = blocks[blockIndex].index(atOrAbove: item.key)
    blocks[blockIndex].insert(item, at: index, isLive: isLive, growth: Self.growthStep)
    blocks[blockIndex].sum &+= store.contributions[item.slot]
    shiftRanks(after: blockIndex, by: 1, live: isLive ? 1 : 0)
  }

  mutating func remove(_ location: Location, contribution: UInt64) {
    blocks[location.block].sum &-= contribution
    let isLive = blocks[location.block].remove(at: location.index)
    shiftRanks(after: location.block, by: -1, live: isLive ? -1 : 0)
    if blocks[location.block].items.isEmpty { blocks.remove(at: location.block) }
    blocks.releaseSpareCapacity()
  }

  /// Updates a member's slot after its record has moved.
  mutating func setSlot(_ location: Location, _ slot: Int) {
    blocks[location.block].items[location.index] = Item(key: self[location].key, slot: slot)
  }

  /// Updates a block's sum after a member's fingerprint contribution has changed by `difference`.
  mutating func add(_ difference: UInt64, toSumOf key: MemberKey) {
    blocks[lastBlock { $0.firstKey <= key }].sum &+= difference
  }

  mutating func setLive(_ location: Location, _ isLive: Bool) {
    let bit: UInt64 = 1 << UInt64(location.index)
    guard (blocks[location.block].liveBits & bit != 0) != isLive else { return }
    blocks[location.block].liveBits ^= bit
    shiftRanks(after: location.block, by: 0, live: isLive ? 1 : -1)
  }

  private mutating func shiftRanks(after blockIndex: Int, by difference: Int, live: Int) {
    count += difference
    liveCount += live
    for later in blockIndex + 1..<max(blocks.count, blockIndex + 1) {
      blocks[later].rank += difference
      blocks[later].liveRank += live
    }
  }

  /// Moves the upper half of a block into a new block.
  private mutating func split(_ blockIndex: Int, in store: MemberStore) {
    let half = Self.blockLimit / 2
    let upper = blocks[blockIndex].items[half...]
    var block = Block(
      firstKey: upper[half].key,
      rank: blocks[blockIndex].rank + half,
      liveRank: 0,
      sum: blocks[blockIndex].sum(of: upper.indices, in: store),
      liveBits: blocks[blockIndex].liveBits >> UInt64(half),
      items: []
    )
    block.items.reserveCapacity(half + Self.growthStep)
    block.items.append(contentsOf: upper)
    var lower: ContiguousArray<Item> = []
    lower.reserveCapacity(half + Self.growthStep)
    lower.append(contentsOf: blocks[blockIndex].items[..<half])
    blocks[blockIndex].items = lower
    blocks[blockIndex].sum &-= block.sum
    blocks[blockIndex].liveBits &= (1 << UInt64(half)) - 1
    block.liveRank = blocks[blockIndex].liveRank + blocks[blockIndex].liveBits.nonzeroBitCount
    blocks.insert(block, at: blockIndex + 1)
  }
}

extension MemberOrder.Block {
  fileprivate mutating func insert(
    _ item: MemberOrder.Item,
    at index: Int,
    isLive: Bool,
    growth: Int
  ) {
    if items.count == items.capacity { items.reserveCapacity(items.count + growth) }
    items.insert(item, at: index)
    let below = liveBits & ((1 << UInt64(index)) - 1)
    liveBits = below | (liveBits & ~below) << 1 | (isLive ? 1 << UInt64(index) : 0)
    firstKey = items[0].key
  }

  /// Removes an item and returns whether its member was live.
  fileprivate mutating func remove(at index: Int) -> Bool {
    let bit: UInt64 = 1 << UInt64(index)
    let isLive = liveBits & bit != 0
    let below = liveBits & (bit - 1)
    liveBits = below | (liveBits & ~(bit | (bit - 1))) >> 1
    items.remove(at: index)
    if let first = items.first { firstKey = first.key }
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
      try require(!block.items.isEmpty, "a block is empty")
      try require(block.items.count <= Self.blockLimit, "a block of \(block.items.count)")
      try require(block.firstKey == block.items[0].key, "a block begins elsewhere")
      try require(block.rank == rank && block.liveRank == liveRank, "a block's rank is stale")
      try require(
        block.sum == block.sum(of: block.items.indices, in: store),
        "a block's sum is stale"
      )
      try require(
        block.liveBits.leadingZeroBitCount >= UInt64.bitWidth - block.items.count,
        "a member lives that is not there"
      )
      for item in block.items {
        try require(last.map { $0 < item.key } ?? true, "keys are not in order")
        last = item.key
      }
      rank += block.items.count
      liveRank += block.liveBits.nonzeroBitCount
    }
    try require(rank == count && liveRank == liveCount, "counts differ")
  }
}
