import GrapevineHashing

/// Finds a member's slot by the bytes of its name, which its record holds.
///
/// Open addressing with linear probing, keyed by SipHash, so that nobody can choose names that
/// collide; four bytes a cell, at most three quarters of them in use.
struct NameTable: Sendable {
  private let secret: SipHash
  /// A slot plus one, and above `mask` the bits of the name's hash, so that other names are passed
  /// over unread; zero where empty.
  private var cells: ContiguousArray<UInt32> = []
  private(set) var count = 0

  private static let sizeMinimum = 8

  init(hash: SipHash) {
    secret = hash
  }
}

extension NameTable {
  /// The slot of the record with a name.
  func find(_ name: String, in store: MemberStore) -> Int? {
    guard !cells.isEmpty else { return nil }
    let hash = UInt32(truncatingIfNeeded: name.hash(by: secret))
    var index = Int(hash & mask)
    while cells[index] != 0 {
      if (cells[index] ^ hash) & ~mask == 0, store.name(slot(at: index)).hasSameBytes(as: name) {
        return slot(at: index)
      }
      index = next(index)
    }
    return nil
  }

  /// Adds the name in the next slot, which is not there.
  mutating func append(in store: MemberStore) {
    if (count + 1) * 4 > cells.count * 3 {
      cells = ContiguousArray(repeating: 0, count: max(Self.sizeMinimum, 2 * cells.count))
      for slot in 0..<count { place(slot, in: store) }
    }
    place(count, in: store)
    count += 1
  }

  /// Forgets a slot, which the last member will take over.
  ///
  /// What lies behind its cell moves up, so that no cell need say that one was there.
  mutating func remove(_ removed: Int, in store: MemberStore) {
    var hole = cell(of: removed, in: store)
    var index = next(hole)
    while cells[index] != 0 {
      let home = Int(hash(slot(at: index), in: store) & mask)
      // It may move if its home is not between the hole and where it lies.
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

  private var mask: UInt32 { UInt32(truncatingIfNeeded: cells.count - 1) }

  private func next(_ index: Int) -> Int { (index + 1) & Int(mask) }

  private func slot(at index: Int) -> Int { Int(cells[index] & mask) - 1 }

  private func hash(_ slot: Int, in store: MemberStore) -> UInt32 {
    UInt32(truncatingIfNeeded: store.nameHash(slot, by: secret))
  }

  private func cell(of wanted: Int, in store: MemberStore) -> Int {
    var index = Int(hash(wanted, in: store) & mask)
    while slot(at: index) != wanted {
      precondition(cells[index] != 0, "the name in slot \(wanted) is not known")
      index = next(index)
    }
    return index
  }

  private mutating func place(_ slot: Int, in store: MemberStore) {
    let hash = hash(slot, in: store)
    var index = Int(hash & mask)
    while cells[index] != 0 { index = next(index) }
    cells[index] = hash & ~mask | UInt32(slot + 1)
  }
}

extension String {
  /// The keyed hash of the text's bytes.
  func hash(by secret: SipHash) -> UInt64 {
    let bytes = utf8.span
    return secret.hash(bytes, 0..<bytes.count)
  }
}
