/// A closed range on the circle of member keys, which wraps around if `lower` is above `upper`.
package struct Arc: Hashable, Sendable {
  package var lower: MemberKey
  package var upper: MemberKey

  package init(lower: MemberKey, upper: MemberKey) {
    self.lower = lower
    self.upper = upper
  }

  /// Creates the arc that covers every key except `key`.
  package init(excluding key: MemberKey) {
    self.init(lower: key.next, upper: key.previous)
  }

  func contains(_ key: MemberKey) -> Bool {
    key.rawValue &- lower.rawValue <= upper.rawValue &- lower.rawValue
  }
}

extension MemberKey {
  /// The next key on the circle, wrapping around.
  var next: MemberKey { MemberKey(rawValue: rawValue &+ 1) }
  /// The previous key on the circle, wrapping around.
  var previous: MemberKey { MemberKey(rawValue: rawValue &- 1) }
}

/// A lazy collection of the slots of the live members on an arc, in circle order.
struct LiveSlots: RandomAccessCollection {
  private let table: MemberTable
  private let circle: Circle
  /// The number of live members with keys below the start of the arc.
  private let startRank: Int
  let endIndex: Int
  var startIndex: Int { 0 }

  init(on arc: Arc, of circle: Circle = .all, in table: MemberTable) {
    self.table = table
    self.circle = circle
    let ranks = circle.ranks(on: arc, in: table)
    (startRank, endIndex) = (ranks.lowerBound, ranks.count)
  }

  /// - Complexity: O(log(members)).
  subscript(index: Int) -> Int {
    let (rank, total) = (startRank + index, circle.count(in: table))
    return circle.slot(atRank: rank < total ? rank : rank - total, in: table)
  }

  /// Returns the index of a member, or nil if it is not a live member on the arc.
  ///
  /// - Complexity: O(log(members)).
  func index(of key: MemberKey) -> Int? {
    guard !isEmpty else { return nil }
    let rank = circle.rank(atOrAbove: key, in: table)
    let index = rank < startRank ? rank + circle.count(in: table) - startRank : rank - startRank
    guard index < endIndex, table.key(inSlot: self[index]) == key else { return nil }
    return index
  }
}

extension MemberTable {
  /// Returns the slots of the live members on an arc, in circle order.
  ///
  /// - Complexity: O(members on the arc).
  func liveSlots(on arc: Arc) -> [Int] {
    var slots: [Int] = []
    let parts =
      arc.lower <= arc.upper
      ? [positions(from: arc.lower, through: arc.upper)]
      : [
        positions(from: arc.lower, through: .highest),
        positions(from: .lowest, through: arc.upper),
      ]
    for part in parts {
      forEachSlot(at: part) { slot in
        if isLive(slot) { slots.append(slot) }
        return true
      }
    }
    return slots
  }
}
