// Decides which zones a push covers from this node on.
//
// Only the origin sends to other zones: one copy to each, whose receiver forwards it in that zone.
extension LocalNode {
  /// Returns the members that a receiver forwards a push to, as far as they are on its arc.
  @inline(__always)
  func circle(of header: PushHeader) -> Circle { header.isLocal ? ownZone : .all }

  /// Returns the next branches of a push; one that starts here has no hops yet.
  ///
  /// `fanout` gives the width of a tree for a number of members.
  @inline(__always)
  mutating func branches(
    after header: PushHeader,
    avoiding avoided: [Int] = [],
    lossAt: Instant? = nil,
    leavingOut detached: DetachedMembers = DetachedMembers(),
    lane: Lane? = nil,
    fanout: (_ count: Int, borrowing LocalNode) -> Int = { $1.configuration.pushFanout }
  ) -> [Trees.Branch] {
    func split(_ circle: Circle) -> [Trees.Branch] {
      let isOtherZone = circle.zone != nil && circle.zone != configuration.zone
      return Trees.branches(
        of: header.arc,
        among: circle,
        own: key,
        fanout: isOtherZone ? 1 : fanout(circle.count(in: members), self),
        avoiding: avoided,
        lossAt: lossAt,
        leavingOut: detached,
        through: contacts(afterHops: header.hops),
        lane: lane,
        in: members,
        random: &random
      )
    }
    guard header.hops == 0, usesZones else { return split(circle(of: header)) }
    return startingCircles(isLocal: header.isLocal).flatMap(split)
  }

  private func startingCircles(isLocal: Bool) -> [Circle] {
    let circles = members.zones?.circles ?? []
    guard isLocal else { return circles }
    // Members without a zone can't keep a push among themselves, so the largest zone serves them.
    let largest = namedZones.max { $0.count(in: members) < $1.count(in: members) }
    return circles.filter { $0.zone ?? largest?.zone == configuration.zone }
  }
}
