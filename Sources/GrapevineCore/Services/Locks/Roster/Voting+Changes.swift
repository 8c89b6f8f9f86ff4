// Replaces voters: adds a set to the roster, and later drops the sets before it.
extension Voting {
  struct Change: Sendable {
    /// The newest set of any roster under which a round has succeeded.
    var confirmed: Roster.VoterSet?
    /// Such sets, and when each lease will be over that began without them.
    var drops: [(set: Roster.VoterSet, at: Instant)] = []
    /// Whether voters were counted out since a round last relied on that.
    var hasCountedOut: Bool = false
    /// The number of intervals for which the roster has had two voters.
    var pairRoundCount: Int = 0
    /// Whether the members that were recently asked have shown that they can vote.
    fileprivate var probes: [MemberKey: (canVote: Bool, until: Instant)] = [:]
    /// Since when other voters would be better.
    fileprivate var wantedSince: Instant = .never

    mutating func recordAnswer(from member: MemberKey, _ node: borrowing LocalNode) {
      probes[member]?.canVote = true
    }
  }

  /// The most sets to which a node adds one; the rest of the limit is for concurrent changes.
  private static var changeLimit: Int { 3 }
  /// The intervals after which a node asks a member again whether it can vote.
  private static var probeLifetime: Int { 8 }

  /// Returns whether a voter must get a lease to change the roster.
  func needsChange(_ node: LocalNode) -> Bool {
    guard let roster, isVoter(node) else { return false }
    let best = chooseVoters(preferring: [], node) { _ in true }
    return roster.sets.count > 1 || !best.isEmpty && best != roster.newest.voters
  }

  /// Drops the sets that a successful round shows to be needless.
  mutating func confirmRoster(by round: Lease.Round, needsCountingOut: Bool, _ node: LocalNode) {
    guard var roster else { return }
    // Until now, the remaining voters may have given leases without the newer sets.
    if needsCountingOut, exchange(&change.hasCountedOut, with: false) { change.drops = [] }
    change.confirmed = roster.newest
    if roster.sets.count > 1, change.drops.last?.set != roster.newest {
      let wait: TimeAmount =
        Mutation.rosterDropsAtOnce.isEnabled ? .zero : length.longestMemory(node)
      change.drops.append((roster.newest, node.clock.advanced(by: wait)))
    }
    guard let first = change.drops.last(where: { $0.at <= round.startedAt })?.set else { return }
    change.drops.removeAll { $0.set <= first }
    roster.sets.removeAll { $0 < first }
    setRoster(roster, node)
  }

  /// Adds a better set of voters, if this node is the first of those with a lease.
  ///
  /// - Returns: The members to ask for their roster; their answers show that they can vote.
  mutating func reviewVoters(ringMembers: [MemberKey], _ node: inout LocalNode) -> [MemberKey] {
    guard var roster, lease.isRunning(at: node.clock) else { return [] }
    change.probes = change.probes.filter { $0.value.until > node.clock }
    func canVote(_ key: MemberKey) -> Bool? {
      key == node.key || lease.listed.contains(key) || roster.newest.voters.contains(key)
        ? true : change.probes[key]?.canVote
    }
    // A ring's member that isn't listed may have another roster.
    var unknown = Array(ringMembers.filter { canVote($0) == nil }.prefix(Roster.voterLimit))
    if !lease.listed.contains(where: { $0 < node.key && node.members.isLive($0) }) {
      let best = chooseVoters(preferring: ringMembers, node) { canVote($0) != false }
      let able = chooseVoters(preferring: ringMembers, node) { canVote($0) == true }
      unknown += best.filter { canVote($0) == nil && !unknown.contains($0) }
      let isWanted = !able.isEmpty && able != roster.newest.voters
      change.wantedSince = isWanted ? min(change.wantedSince, node.clock) : .never
      if isWanted, able == best || change.wantedSince < node.clock,
        roster.sets.count <= Self.changeLimit, roster.newest.number < .max
      {
        roster.sets.append(Roster.VoterSet(number: roster.newest.number + 1, voters: able))
        change.wantedSince = .never
        setRoster(roster, node)
      }
    }
    let until = node.clock.advanced(by: Self.probeLifetime * node.interval)
    for key in unknown { change.probes[key] = (false, until) }
    return unknown
  }

  func chooseVoters(
    preferring ringMembers: [MemberKey],
    _ node: LocalNode,
    canVote: (MemberKey) -> Bool
  ) -> [MemberKey] {
    VoterChoice.choose(after: roster?.newest.voters ?? [], preferring: Set(ringMembers), node) {
      canVote($0) && !(records.contains($0) && records.hasEnded($0))
    }
  }
}
