/// Every `count`-th live member on a ``Circle``.
///
/// Each copy of a change is collected and forwarded only by the members of one lane. So no member
/// can delay two copies.
package struct Lane: Sendable {
  private let index: Int
  private let count: Int

  /// Creates the lane of the member at a rank on the circle.
  package init(ofRank rank: Int, count: Int) {
    index = rank % count
    self.count = count
  }

  package func contains(_ slot: Int, of circle: Circle = .all, in members: MemberTable) -> Bool {
    count == 1 || circle.rank(atOrAbove: members.key(inSlot: slot), in: members) % count == index
  }
}
