// Connects the roster's lease to the rings and the claims.
extension Locks {
  /// The intervals for which a ring has had two voters when the node warns of that.
  private static var pairWarningDelay: Int { 20 }

  var wantsLease: Bool { rings.contains(where: \.usesRoster) }

  /// The live members of this node's rings with default locks.
  private func ringMembers(_ node: LocalNode) -> [MemberKey] {
    node.livePeers.filter { member in
      rings.contains { $0.usesRoster && node.usesMajority(member, in: $0.scope) == false }
    }
  }

  /// Starts to ask for leases, before the node's first ring that needs one.
  mutating func wakeVoting(_ node: inout LocalNode) {
    guard !wantsLease else { return }
    voting.setAwake(true, node)
    voting.lease.startupEndsAt = max(node.clock, graceEndsAt).advanced(by: 3 * node.leaseLength)
    if voting.lease.term == nil { beginMinorityWait(node) }
    followVoting(&node)
  }

  mutating func beginMinorityWait(_ node: borrowing LocalNode) {
    wait.endsAt = minorityWait(in: nil, node).map { node.clock + $0 } ?? .never
    wait.isRunning = true
    nextDue = min(nextDue, wait.endsAt)
  }

  /// Reviews the voters once in each interval, and returns those that it finds to have ended.
  mutating func reviewVoters(_ node: inout LocalNode) -> (ended: [MemberKey], probes: InquiryBatch)
  {
    voting.followVoters(node)
    voting.setAwake(wantsLease || voting.canvass.isForced || voting.needsChange(node), node)
    if voting.awakeSince != nil { voting.records.checkMissing(&node) }
    let members = voting.lease.term == nil ? [] : ringMembers(node)
    let unknown = voting.reviewVoters(ringMembers: members, &node)
    let isPair = voting.records.voters.count == 2 && minorityWait(in: nil, node) == nil
    voting.change.pairRoundCount =
      isPair && wantsLease && voting.lease.term != nil ? voting.change.pairRoundCount + 1 : 0
    if voting.change.pairRoundCount == Self.pairWarningDelay,
      let first = voting.roster?.newest.voters.first
    {
      node.emit(.detail(.pair(firstVoter: voting.names(of: [first])[0])))
    }
    followVoting(&node)
    let probes = InquiryBatch(Canvass.request(isBinding: false, node), 0, unknown)
    return (voting.records.takeSilentAfterClose(node), probes)
  }

  mutating func advanceVoting(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode) {
    if wait.isRunning, node.clock >= wait.endsAt {
      wait.isRunning = false
      reportStatuses(&node)
      resumeClaims(&node)
    }
    while min(voting.lease.nextStepAt, voting.canvass.nextDue) <= node.clock {
      if voting.canvass.nextDue <= node.clock {
        let (members, wasForced) = (ringMembers(node), voting.canvass.isForced)
        voting.advanceCanvass(&outgoing, notBefore: allowedAt, ringMembers: members, memory, &node)
        if wasForced, !voting.canvass.isForced { node.emit(.peerChanged(node.id)) }
        reportStatuses(&node)
      } else if !skipsRound(in: nil, node) {
        applyVotes(voting.advanceRound(&outgoing, &node), &node)
      }
    }
  }

  mutating func answer(_ request: VoteRequest, to peer: MemberKey, _ node: inout LocalNode) -> Vote
  {
    guard peer != node.key else { return Vote(roster: nil) }
    defer { followVoting(&node) }
    return voting.answer(request, of: peer, &node)
  }

  mutating func answerCanvass(_ request: LeaseRequest, of peer: MemberKey, _ node: inout LocalNode)
    -> Vote
  {
    let epoch = memory.nextEpoch(of: LockID(rawValue: 0), above: 0, &node)
    defer { followVoting(&node) }
    return voting.answerCanvass(request, of: peer, clockEpoch: epoch, &node)
  }

  mutating func handle(
    _ vote: Vote,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard peer != node.key, node.phase == .active, node.members.contains(peer) else { return }
    applyVotes(voting.handle(vote, sequence, from: peer, &node), &node)
    followVoting(&node)
  }

  private mutating func applyVotes(_ outcome: Lease.Outcome?, _ node: inout LocalNode) {
    if case .renewed = outcome {
      if exchange(&voting.canvass.isForced, with: false) { node.emit(.peerChanged(node.id)) }
      // Another member may have taken the locks that this node has kept without a lease.
      if wait.endsAt < .never { confirmLocks(with: node.livePeers, &node) }
      (wait.endsAt, wait.isRunning) = (.never, false)
    }
    apply(outcome, in: nil, &node)
  }

  /// Ends a lease whose roster has lost to another, and takes over the timers.
  mutating func followVoting(_ node: inout LocalNode) {
    expireLeases(.contested, &node)
    nextDue = min(nextDue, max(node.clock, voting.nextDue))
  }
}
