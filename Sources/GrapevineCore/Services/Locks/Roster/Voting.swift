/// Runs the lease for default locks, whose voters follow the membership.
///
/// This file has the rounds and the votes. `+Changes` replaces voters, and `+Founding` makes a
/// roster where there is none. See "Voters" in docs/internals/locks.md.
struct Voting: Sendable {
  var lease: Lease = Lease()
  private(set) var roster: Roster?
  var records: VoterRecords = VoterRecords()
  var canvass: Canvass = Canvass()
  var change: Change = Change()
  var length: LeaseLength = LeaseLength()
  /// The highest epoch that this node has claimed, or has heard of in a round.
  var highestEpoch: LockEpoch = 0
  /// What ``highestEpoch`` was when the lease began; each later claim has asked this node.
  private(set) var epochFloor: LockEpoch = 0
  /// The members that a round has listed since they last joined, and so share this roster.
  var askers: Set<MemberKey> = []
  /// Since when the node has asked for leases; nil while it needs none.
  private(set) var awakeSince: Instant?

  /// Why this node has no lease, as of the last round or canvass.
  var obstacle: MajorityStatus.Obstacle = .searching

  var voter: Voter = Voter()
  /// The time until which a lease may run with this node's vote.
  private var votedUntil: Instant = .zero
  private var lists: [MemberKey: AskerList] = [:]
  /// Until when members may have a lease that only voters who are counted out knew of.
  private var inherited: [MemberKey: Instant] = [:]

  var nextDue: Instant { min(lease.nextDue, canvass.nextDue) }

  func isVoter(_ node: borrowing LocalNode) -> Bool { records.contains(node.key) }

  func isActive(now: Instant) -> Bool { lease.isRunning(at: now) || now < votedUntil }

  /// Returns whether nobody can have got a lease, however long this node has been paused.
  func isAlone(_ node: borrowing LocalNode) -> Bool {
    node.livePeerCount == 0 && lease.term != nil && roster?.voters == [node.key]
  }

  /// Starts or stops asking for leases.
  mutating func setAwake(_ isAwake: Bool, _ node: borrowing LocalNode) {
    guard isAwake != (awakeSince != nil) else { return }
    awakeSince = isAwake ? node.clock : nil
    lease.abandonRound(nextAt: isAwake && roster != nil ? node.clock : .never)
    canvass.cancel(nextAt: isAwake && roster == nil ? node.clock : .never)
  }

  /// Ends a lease whose time is up, and returns whether it did.
  mutating func expire(_ node: borrowing LocalNode) -> Bool {
    guard lease.term != nil, !lease.isRunning(at: node.clock) else { return false }
    if isAlone(node) {
      lease.setEnd(node.clock.advanced(by: node.leaseLength))
      voter.remember(node.key, for: node.memory(ofLease: node.leaseLength), now: node.clock)
      return false
    }
    length.reset()
    return lease.expire(now: node.clock)
  }

  /// Takes what another member knows of the roster.
  mutating func learn(_ other: Roster?, isActive: Bool, _ node: borrowing LocalNode) {
    guard let other, other != roster else { return }
    if let own = roster, own.founding == other.founding {
      let merged = own.merging(other)
      if merged.sets.count <= Roster.setLimit { setRoster(merged, node) }
    } else if isActive == self.isActive(now: node.clock)
      ? other.founding > roster?.founding ?? 0 : isActive
    {
      setRoster(other, node)
      // Otherwise the next vote from the losing roster would turn this node back.
      if isActive { votedUntil = node.clock.advanced(by: length.memory(node)) }
    }
  }

  mutating func setRoster(_ new: Roster, _ node: borrowing LocalNode) {
    guard new != roster else { return }
    if new.founding != roster?.founding {
      lease.setEnd(node.clock)
      (change, records, askers, votedUntil) = (Change(), VoterRecords(), [], .zero)
    }
    (roster, canvass.founder) = (new, nil)
    followVoters(node)
    lists = lists.filter { records.contains($0.key) }
    canvass.cancel(nextAt: .never)
    restartRound(node)
  }

  /// Catches up with the roster and the member table; a member can end before it becomes a voter.
  mutating func followVoters(_ node: borrowing LocalNode) {
    records.follow(roster?.voters ?? [], node)
    for key in records.voters where lease.hasEnded(key, node.members) { records.recordEnd(of: key) }
    let start = lease.round.flatMap { $0.isOpen ? $0.startedAt : nil } ?? node.clock
    inherited = inherited.filter { $0.value > start }
  }

  mutating func restartRound(_ node: borrowing LocalNode) {
    lease.abandonRound(nextAt: awakeSince == nil || roster == nil ? .never : node.clock)
  }

  /// Records a member that has left or ended.
  mutating func recordEnd(of member: MemberKey, _ node: borrowing LocalNode) {
    lease.recordEnd(of: member, node)
    voter.forget(member, now: node.clock)
    inherited[member] = nil
    records.recordEnd(of: member)
    countOut(node)
  }

  /// Counts out the voters that have ended, if a running lease shows that the roster is current.
  mutating func countOut(_ node: borrowing LocalNode) {
    guard lease.isRunning(at: node.clock) || Mutation.rosterCountsOutLate.isEnabled,
      records.countOut()
    else { return }
    let until = node.clock.advanced(by: length.longestMemory(node))
    inherited = inherited.mapValues { _ in until }
    for member in lease.listed where !Mutation.rosterSkipsListed.isEnabled {
      inherited[member] = until
    }
    restartRound(node)
  }

  mutating func recordAgreement(with claimant: MemberKey, _ node: borrowing LocalNode) {
    guard roster != nil, !Mutation.rosterSkipsClaimants.isEnabled else { return }
    inherited[claimant] = node.clock.advanced(by: length.longestMemory(node))
  }
}

// MARK: Rounds

extension Voting {
  /// Runs the step that is due: starts a round, repeats its requests, or gives it up.
  mutating func advanceRound(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode)
    -> Lease.Outcome?
  {
    if let failure = lease.failOverdueRound(now: node.clock) {
      if lease.term == nil { canvass.begin(now: node.clock) }
      let missing = records.voters.filter { !lease.lastVoters.contains($0) }
      let silent = missing.filter { !records.hasEnded($0) }
      obstacle =
        missing.isEmpty ? .delay : .missingVoters(names(of: silent.isEmpty ? missing : silent))
      return failure
    }
    guard let roster else {
      restartRound(node)
      return nil
    }
    if lease.round?.isOpen != true {
      let time = length.beginRound(node)
      lease.startRound(asking: roster.voters, length: time, timeLimit: time.half, &node)
    }
    guard let round = lease.round else { return nil }
    var request = VoteRequest(roster: roster)
    (request.isPreVote, request.hasLease) = (round.isPreVote, lease.isRunning(at: node.clock))
    (request.memory, request.highestEpoch) = (length.memory(node), highestEpoch)
    var outcome: Lease.Outcome?
    for member in round.unanswered {
      request.listVersion = lists[member]?.version ?? 0
      guard member == node.key else {
        outgoing.append(InquiryBatch(.vote(request), round.sequence, [member]))
        continue
      }
      outcome = handle(answer(request, of: member, &node), round.sequence, from: member, &node)
    }
    // A node that has no lease to lose may go on asking for a long time.
    let isIdle = round.isPreVote && canvass.nextDue < .never
    lease.scheduleRepeat(after: isIdle ? node.interval.half : node.voteRepeatDelay, node)
    return outcome
  }

  mutating func handle(
    _ vote: Vote,
    _ sequence: SequenceNumber,
    from member: MemberKey,
    _ node: inout LocalNode
  ) -> Lease.Outcome? {
    if !Mutation.rosterDropsEpoch.isEnabled { highestEpoch = max(highestEpoch, vote.highestEpoch) }
    learn(vote.roster, isActive: vote.isActive, node)
    if !vote.isVisitor { change.recordAnswer(from: member, node) }
    canvass.handle(vote, sequence, from: member, node)
    guard vote.roster == roster else { return nil }
    for key in records.news(in: vote.endedVoters) { recordEnd(of: key, node) }
    guard vote.agrees, lease.expects(sequence, from: member, now: node.clock) else { return nil }
    recordSwitch(of: member, node)
    let version = lists[member]?.version
    guard let listed = lists[member, default: AskerList()].apply(vote.list) else {
      if lists[member]?.version != version { lease.repeatNow(node.clock) }
      return nil
    }
    lease.countVote(of: member, listing: listed)
    length.record(vote.longestMemory, node)
    return completeRound(&node)
  }

  private mutating func completeRound(_ node: inout LocalNode) -> Lease.Outcome? {
    guard let roster, let round = lease.round, round.isOpen else { return nil }
    var sets = roster.sets[...]
    if Mutation.rosterSkipsOldSet.isEnabled { sets = sets.suffix(1) }
    if Mutation.rosterSkipsNewSet.isEnabled { sets = sets.prefix(1) }
    let short = sets.filter { !$0.hasMajority(round.voters) }
    guard short.allSatisfy({ agreesWithoutEnded($0, round.voters) }) else { return nil }
    if !short.isEmpty { lease.round?.listed.formUnion(inherited.map(\.key)) }
    if lease.term == nil { epochFloor = highestEpoch }
    canvass.cancel(nextAt: .never)
    guard let outcome = lease.completeRound(node) else { return nil }
    obstacle = .delay
    askers.formUnion(lease.listed.filter(node.members.contains))
    length.recordSuccess(after: node.clock.since(round.startedAt), node)
    // After counting out, another member may know of a successor that only the ended voters knew.
    if short.isEmpty { change.confirmed = roster.newest }
    dropSpentSets(after: round, node)
    countOut(node)
    return outcome
  }

  /// Returns whether a set agrees, given the voters that are counted out.
  private func agreesWithoutEnded(_ set: Roster.VoterSet, _ votes: [MemberKey]) -> Bool {
    let rest = set.voters.filter { !records.isCountedOut($0) }
    // A set that has no voter left has agreed to its successor.
    guard !rest.isEmpty else { return change.confirmed.map { set < $0 } == true }
    let count = rest.count(where: votes.contains)
    // Only with the first voter could the other half agree.
    let winsTie = 2 * count == set.voters.count && records.isCountedOut(set.voters[0])
    return count == rest.count || winsTie
      || Mutation.rosterTrustsRest.isEnabled && 2 * count >= rest.count
  }
}

// MARK: Votes

extension Voting {
  mutating func answer(_ request: VoteRequest, of peer: MemberKey, _ node: inout LocalNode) -> Vote
  {
    guard node.phase == .active, node.members.isLive(peer) else { return Vote(roster: nil) }
    highestEpoch = max(highestEpoch, request.highestEpoch)
    learn(request.roster, isActive: request.hasLease, node)
    voter.expire(now: node.clock)
    var agrees = request.roster == roster && request.memory <= LeaseLength.memoryLimit(node)
    if agrees, !request.isPreVote {
      agrees = voter.remember(peer, for: request.memory, now: node.clock)
      votedUntil = max(votedUntil, node.clock.advanced(by: request.memory))
    }
    return makeVote(agrees: agrees, listAfter: agrees ? request.listVersion : nil, for: peer, node)
  }

  func makeVote(agrees: Bool, listAfter base: UInt64?, for peer: MemberKey, _ node: LocalNode)
    -> Vote
  {
    var vote = Vote(roster: roster)
    (vote.agrees, vote.isActive) = (agrees, isActive(now: node.clock))
    (vote.isVisitor, vote.endedVoters) = (node.isVisitor(node.slot), records.reports)
    (vote.highestEpoch, vote.longestMemory) = (highestEpoch, voter.longestMemory(now: node.clock))
    guard let base else { return vote }
    let limit = vote.listCapacity(packetSize: node.configuration.maximumPacketSize)
    vote.list = voter.changes(after: base, limit: peer == node.key ? .max : limit)
    return vote
  }
}
