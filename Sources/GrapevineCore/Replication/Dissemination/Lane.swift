/// Every `count`-th live member on the circle.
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

  package func contains(_ slot: Int, in members: MemberTable) -> Bool {
    count == 1 || members.liveRank(atOrAbove: members.key(inSlot: slot)) % count == index
  }
}
