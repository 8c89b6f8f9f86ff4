/// Chooses voters so that no host or zone decides alone, with as few changes as possible.
enum VoterChoice {
  private struct Candidate {
    let key: MemberKey
    let zone: String?
    let host: Endpoint
    /// Lowest for a current voter, and highest for a member outside this node's rings.
    let rank: Int
  }

  static func choose(
    after current: [MemberKey],
    preferring ringMembers: Set<MemberKey>,
    _ node: LocalNode,
    canVote: (MemberKey) -> Bool
  ) -> [MemberKey] {
    var candidates: [Candidate] = (0..<node.members.count).compactMap { slot in
      let (members, key) = (node.members, node.members.key(inSlot: slot))
      guard members.isLive(slot), current.contains(key) || !members.isSuspected(slot), canVote(key),
        node.isResident(slot)
      else { return nil }
      return Candidate(
        key: key,
        zone: members.state(slot).zone,
        host: members.endpoint(inSlot: slot).with(port: 0),
        rank: current.contains(key) ? 0 : key == node.key || ringMembers.contains(key) ? 1 : 2
      )
    }
    // With fewer than three hosts or zones, one of them decides anyway.
    let zoneCount = Set(candidates.map(\.zone)).count
    let hasHosts = Set(candidates.map(\.host)).count >= 3
    var chosen: [Candidate] = []
    func cost(_ new: Candidate) -> (Int, Int, Int, MemberKey) {
      let counts = (chosen.count { $0.zone == new.zone }, chosen.count { $0.host == new.host })
      return (counts.0, counts.1, new.rank, new.key)
    }
    while chosen.count < Roster.voterLimit, let next = candidates.min(by: { cost($0) < cost($1) }) {
      chosen.append(next)
      let isZoneFull = zoneCount >= 3 && chosen.count { $0.zone == next.zone } == 2
      candidates.removeAll {
        $0.key == next.key || hasHosts && $0.host == next.host || isZoneFull && $0.zone == next.zone
      }
    }
    // One of three zones would have half of four votes.
    let keys = chosen.prefix(zoneCount == 3 && chosen.count == 4 ? 3 : .max).map(\.key)
    return current.filter(keys.contains) + keys.filter { !current.contains($0) }
  }
}
