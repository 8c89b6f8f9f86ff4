import GrapevineHashing

/// A hash table that maps member names to slots; the names themselves stay in the member store.
///
/// It uses open addressing with linear probing, four bytes per cell and a load factor of at most
/// 3/4. The hash is SipHash with a secret key, so a peer can't choose names that collide.
struct NameTable: Sendable {
  private let secret: SipHash
  /// The cells; an occupied cell stores `slot + 1` in the bits of `mask`, and an empty cell is
  /// zero.
  ///
  /// The bits above `mask` come from the name's hash, so probing skips other names without reading
  /// them.
  private var cells: ContiguousArray<UInt32> = []
  private(set) var count = 0

  private static let minimumSize = 8

  init(hash: SipHash) {
    secret = hash
  }
}

extension NameTable {
  /// Returns the slot of the member with this name.
  func find(_ name: String, in store: MemberStore) -> Int? {
    guard !cells.isEmpty else { return nil }
    let hash = UInt32(truncatingIfNeeded: name.hash(by: secret))
    var index = Int(hash & mask)
    while cells[index] != 0 {
      if (cells[index] ^ hash) & ~mask == 0,
        store.records[slot(at: index)].id.name.hasSameBytes(as: name)
      {
        return slot(at: index)
      }
      index = next(index)
    }
    return nil
  }

  /// Indexes the name of the member in the next slot; the name must not be in the table yet.
  mutating func append(in store: MemberStore) {
    if (count + 1) * 4 > cells.count * 3 { resize(to: 2 * cells.count, in: store) }
    insert(count, in: store)
    count += 1
  }

  /// Removes a slot's name, and remaps the last member to that slot.
  ///
  /// Later cells shift back into the hole, so the table needs no deletion markers.
  mutating func remove(_ removed: Int, in store: MemberStore) {
    var hole = cell(of: removed, in: store)
    var index = next(hole)
    while cells[index] != 0 {
      let home = Int(hash(slot(at: index), in: store) & mask)
      // A cell may move unless its home index is between the hole and its current index.
      if (index &- home) & Int(mask) >= (index &- hole) & Int(mask) {
        cells[hole] = cells[index]
        hole = index
      }
      index = next(index)
    }
    cells[hole] = 0
    count -= 1
    if removed < count { cells[cell(of: count, in: store)] -= UInt32(count - removed) }
  }

  /// Halves a table that is less than an eighth full; `store` must have the same members.
  mutating func releaseSpareCapacity(in store: MemberStore) {
    if 8 * count < cells.count { resize(to: cells.count / 2, in: store) }
  }

  private mutating func resize(to size: Int, in store: MemberStore) {
    cells = ContiguousArray(repeating: 0, count: max(Self.minimumSize, size))
    for slot in 0..<count { insert(slot, in: store) }
  }

  private var mask: UInt32 { UInt32(truncatingIfNeeded: cells.count - 1) }

  private func next(_ index: Int) -> Int { (index + 1) & Int(mask) }

  private func slot(at index: Int) -> Int { Int(cells[index] & mask) - 1 }

  private func hash(_ slot: Int, in store: MemberStore) -> UInt32 {
    UInt32(truncatingIfNeeded: store.records[slot].id.name.hash(by: secret))
  }

  private func cell(of target: Int, in store: MemberStore) -> Int {
    var index = Int(hash(target, in: store) & mask)
    while slot(at: index) != target {
      precondition(cells[index] != 0, "the name in slot \(target) is not known")
      index = next(index)
    }
    return index
  }

  private mutating func insert(_ slot: Int, in store: MemberStore) {
    let hash = hash(slot, in: store)
    var index = Int(hash & mask)
    while cells[index] != 0 { index = next(index) }
    cells[index] = hash & ~mask | UInt32(slot + 1)
  }
}

extension String {
  /// Returns the keyed hash of the string's UTF-8 bytes.
  func hash(by secret: SipHash) -> UInt64 {
    let bytes = utf8.span
    return secret.hash(bytes, 0..<bytes.count)
  }
}
