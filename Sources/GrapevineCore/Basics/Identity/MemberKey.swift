import GrapevineHashing

/// A member's identifier on the wire: the XXH64 of its name and little-endian generation.
package struct MemberKey: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package init(_ id: MemberID) {
    rawValue = XXH64.hash(id.name, followedBy: id.generation)
  }

  package static func < (first: MemberKey, second: MemberKey) -> Bool {
    first.rawValue < second.rawValue
  }

  package static let lowest = MemberKey(rawValue: 0)
  package static let highest = MemberKey(rawValue: .max)
}
