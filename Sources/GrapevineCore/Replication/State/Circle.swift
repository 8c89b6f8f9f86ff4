/// Live members in the order of their keys: all of them, those of one zone, or those without one.
package struct Circle: Sendable, Equatable {
  let zone: String?
  /// The members' keys; nil for all live members of the table.
  var members: [MemberKey]?

  package static var all: Circle { Circle(zone: nil, members: nil) }

  /// Whether the circle has only the members without a zone.
  var isZoneless: Bool { members != nil && zone == nil }

  func contains(_ key: MemberKey) -> Bool {
    guard let members else { return true }
    return members[members.partitionPoint { $0 >= key }...].first == key
  }

  @inline(__always)
  func count(in table: MemberTable) -> Int { members?.count ?? table.liveCount }

  /// Returns the number of members with a key below `key`.
  @inline(__always)
  func rank(atOrAbove key: MemberKey, in table: MemberTable) -> Int {
    members?.partitionPoint { $0 >= key } ?? table.liveRank(atOrAbove: key)
  }

  /// Returns the ranks of the members on an arc; they exceed the count if the arc wraps around.
  @inline(__always)
  func ranks(on arc: Arc, in table: MemberTable) -> Range<Int> {
    let total = count(in: table)
    // `next` would wrap around at the highest key, so use the total count there.
    let end = arc.upper == .highest ? total : rank(atOrAbove: arc.upper.next, in: table)
    return rank(atOrAbove: arc.lower, in: table)..<end + (arc.lower > arc.upper ? total : 0)
  }

  @inline(__always)
  func slot(atRank rank: Int, in table: MemberTable) -> Int {
    guard let members else { return table.slot(atLiveRank: rank) }
    guard let slot = table.slot(of: members[rank]) else {
      preconditionFailure("a zone lists an unknown member")
    }
    return slot
  }
}
