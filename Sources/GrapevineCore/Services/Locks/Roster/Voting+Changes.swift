// Replaces voters: adds a set to the roster, and later drops the sets before it.
extension Voting {
  struct Change: Sendable {
    /// The newest set under which a round has succeeded without counting out.
    var confirmed: Roster.VoterSet?
    /// For the voters of each earlier set: when the leases end that they gave without a later one.
    fileprivate var switches: [Roster.VoterSet: [MemberKey: Instant]] = [:]
    /// The number of intervals for which the roster has had two voters.
    var pairRoundCount: Int = 0
    /// Whether the members that were recently asked have shown that they can vote.
    fileprivate var probes: [MemberKey: (canVote: Bool, until: Instant)] = [:]
    /// Since when other voters would be better.
    fileprivate var wantedSince: Instant = .never
    /// The number of intervals in which nobody has replaced a voter that has ended.
    fileprivate var vacantRoundCount: Int = 0

    mutating func recordAnswer(from member: MemberKey, _ node: borrowing LocalNode) {
      probes[member]?.canVote = true
    }
  }

  /// The most sets to which a node adds one; the rest of the limit is for concurrent changes.
  private static var changeLimit: Int { 3 }
  /// The intervals after which a node asks a member again whether it can vote.
  private static var probeLifetime: Int { 8 }
  /// The intervals that each member gets to replace a voter that has ended.
  private static var turnLength: Int { 2 }

  /// Returns whether a voter must get a lease to change the roster.
  func needsChange(_ node: LocalNode) -> Bool {
    guard let roster, isVoter(node) else { return false }
    let best = chooseVoters(preferring: [], node) { _ in true }
    return roster.sets.count > 1 || !best.isEmpty && best != roster.newest.voters
  }

  /// Returns whether a set couldn't agree without this node, while others stay and may vote.
  func isNeededAsVoter(_ node: LocalNode) -> Bool {
    let staying = node.livePeers.filter { key in
      node.members.slot(of: key).map(node.isResident) == true
        && (records.contains(key) || change.probes[key]?.canVote != false)
    }
    guard let roster, !staying.isEmpty, awakeSince == nil || lease.hearsVoters else { return false }
    let answering =
      awakeSince == nil ? node.livePeers : lease.lastVoters + (lease.round?.voters ?? [])
    return roster.sets.contains { set in
      let rest = set.voters.filter { $0 != node.key && !records.hasEnded($0) }
      let able = rest.filter { staying.contains($0) && answering.contains($0) }
      return set.voters.contains(node.key) && !set.hasMajority(able)
        && (able.isEmpty || !rest.allSatisfy(answering.contains) || remembersSilentMember(node))
    }
  }

  /// Returns whether counting this node out would restart the wait for a silent member's lease.
  private func remembersSilentMember(_ node: LocalNode) -> Bool {
    voter.recentAskers(now: node.clock).contains { key in
      let heardAt = node.members.slot(of: key).map(node.members.heardAt) ?? .zero
      return key != node.key && !lease.hasEnded(key, node.members)
        && node.clock.since(heardAt) > 2 * node.interval
    }
  }

  /// Records a voter that knows the newest set or is counted out, and so won't vote without it.
  mutating func recordSwitch(of voter: MemberKey, _ node: LocalNode) {
    guard let roster, lease.isRunning(at: node.clock) else { return }
    let wait = Mutation.rosterDropsAtOnce.isEnabled ? .zero : length.longestMemory(node)
    for set in roster.sets.dropLast() where change.switches[set]?[voter] == nil {
      change.switches[set, default: [:]][voter] = node.clock.advanced(by: wait)
    }
  }

  /// Drops the sets that a successful round shows to be needless.
  mutating func dropSpentSets(after round: Lease.Round, _ node: LocalNode) {
    guard var roster else { return }
    for voter in round.voters + records.voters.filter(records.isCountedOut) {
      recordSwitch(of: voter, node)
    }
    roster.sets = Array(roster.sets.drop { isSpent($0, round) })
    change.switches = change.switches.filter { roster.sets.contains($0.key) }
    setRoster(roster, node)
  }

  /// Returns whether a set can't be behind a running lease whose roster lacks the later sets.
  private func isSpent(_ set: Roster.VoterSet, _ round: Lease.Round) -> Bool {
    let switched = set.voters.filter { change.switches[set]?[$0] ?? .never <= round.startedAt }
    // Nobody can have counted out a voter that still runs.
    let running = switched.filter(round.voters.contains)
    return switched == set.voters || set.hasMajority(running)
      || !running.isEmpty && 2 * switched.count > set.voters.count
  }

  /// Adds a better set of voters, if it is this node's turn.
  ///
  /// - Returns: The members to ask for their roster; their answers show that they can vote.
  mutating func reviewVoters(ringMembers: [MemberKey], _ node: inout LocalNode) -> [MemberKey] {
    // A node that has gone deaf would drop the healthy voters, and its requests would still arrive.
    guard var roster, lease.isRunning(at: node.clock), lease.hearsVoters else { return [] }
    change.probes = change.probes.filter { $0.value.until > node.clock }
    func canVote(_ key: MemberKey) -> Bool? {
      key == node.key || lease.listed.contains(key) || roster.newest.voters.contains(key)
        ? true : change.probes[key]?.canVote
    }
    // A ring's member that isn't listed may have another roster.
    var unknown = Array(ringMembers.filter { canVote($0) == nil }.prefix(Roster.voterLimit))
    let hasRoom = roster.sets.count <= Self.changeLimit && roster.newest.number < .max
    // A listed member may have lost its lease, and get none until the ended voters are replaced.
    let isVacant = hasRoom && roster.newest.voters.contains(where: records.hasEnded)
    change.vacantRoundCount = isVacant ? change.vacantRoundCount + 1 : 0
    let turn = lease.listed.count { $0 < node.key && node.members.isLive($0) }
    if turn == 0 || change.vacantRoundCount > turn * Self.turnLength {
      let best = chooseVoters(preferring: ringMembers, node) { canVote($0) != false }
      let able = chooseVoters(preferring: ringMembers, node) { canVote($0) == true }
      unknown += best.filter { canVote($0) == nil && !unknown.contains($0) }
      let isWanted = !able.isEmpty && able != roster.newest.voters
      change.wantedSince = isWanted ? min(change.wantedSince, node.clock) : .never
      if isWanted, hasRoom, able == best || change.wantedSince < node.clock {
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
      canVote($0) && !records.hasEnded($0) && !lease.hasEnded($0, node.members)
    }
  }
}
