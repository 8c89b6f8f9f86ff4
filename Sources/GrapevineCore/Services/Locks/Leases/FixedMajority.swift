/// Runs the lease of a ring with `majorityOf`, whose members are its voters.
struct FixedMajority: Sendable {
  var lease: Lease = Lease()
  private let scope: LockScope
  /// The most members that the ring ever has, according to the user.
  let size: Int
  private var voter: Voter = Voter()
  /// When this node may first vote; by then, its predecessor's votes have expired.
  private(set) var votesFrom: Instant = .zero
  /// The voters of rounds that had more than ``size`` votes; they still count while they are down.
  private var excessVoters: Set<MemberKey> = []
  /// The latest request of each member that has asked recently.
  private var requests: [MemberKey: (request: LeaseRequest, time: Instant)] = [:]
  /// The first mistake of each kind, as of the last round.
  private(set) var mistakes: [MajorityStatus.Mistake] = []
  private(set) var crowdedZone: MajorityStatus.CrowdedZone?
  /// Since when the ring has had fewer voters than ``size``.
  private var shortSince: Instant = .never

  /// The number of intervals after which missing voters are no longer expected.
  private static var vacancyIntervals: Int { 120 }

  init(of scope: LockScope, size: Int, _ node: borrowing LocalNode) {
    (self.scope, self.size) = (scope, size)
    restart(node)
    lease.startupEndsAt = votesFrom.advanced(by: node.leaseLength)
  }

  var quorum: Int {
    max(size, excessVoters.count) / 2 + (Mutation.majorityNeedsHalf.isEnabled ? 0 : 1)
  }

  /// Starts over as a new instance, which no voter remembers yet.
  mutating func restart(_ node: borrowing LocalNode) {
    let wait =
      Mutation.majorityVotesAtOnce.isEnabled ? .zero : node.memory(ofLease: node.leaseLength)
    (voter, votesFrom) = (Voter(), node.clock.advanced(by: wait))
    lease.abandonRound(nextAt: node.clock)
  }

  mutating func recordEnd(of member: MemberKey, _ node: borrowing LocalNode) {
    lease.recordEnd(of: member, node)
    excessVoters.remove(member)
  }

  /// Returns the other members that have asked recently, or nil to abstain.
  mutating func answer(_ request: LeaseRequest, of peer: MemberKey, _ node: borrowing LocalNode)
    -> [MemberKey]?
  {
    guard node.members.isLive(peer) else { return nil }
    if peer != node.key { requests[peer] = (request, node.clock) }
    // A leaving member doesn't count toward the ring's size, so its replacement may be voting.
    let isLeaving = node.isLeaving(node.slot) && !Mutation.majorityLeaverVotes.isEnabled
    // This node would forget its vote before a longer lease has ended.
    guard request.interval <= node.interval, node.clock >= votesFrom, !isLeaving else { return nil }
    voter.expire(now: node.clock)
    let others = voter.askers.filter { $0 != peer }
    guard others.count < LeaseReply.capacity(packetSize: node.configuration.maximumPacketSize)
    else { return nil }
    if !request.isPreVote, peer != node.key {
      voter.remember(peer, for: node.memory(ofLease: node.leaseLength), now: node.clock)
    }
    return others
  }

  /// Runs the step that is due: starts a round, repeats its requests, or gives it up.
  mutating func advanceRound(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode)
    -> Lease.Outcome?
  {
    if let failure = lease.failOverdueRound(now: node.clock) { return failure }
    if lease.round?.isOpen != true {
      let voters = refresh(&node) + [node.key]
      lease.startRound(asking: voters, length: node.leaseLength, timeLimit: node.interval, &node)
    }
    guard let round = lease.round else { return nil }
    let request = LeaseRequest(
      ring: scope.id,
      size: UInt8(size),
      interval: node.interval,
      isPreVote: round.isPreVote
    )
    let peers = round.unanswered.filter { $0 != node.key }
    outgoing.append(InquiryBatch(.lease(request), round.sequence, peers))
    defer { lease.scheduleRepeat(after: node.voteRepeatDelay, node) }
    return handle(answer(request, of: node.key, node), round.sequence, from: node.key, node)
  }

  /// Counts a vote for the current round; `askers` is nil for an abstention.
  mutating func handle(
    _ askers: [MemberKey]?,
    _ sequence: SequenceNumber,
    from member: MemberKey,
    _ node: borrowing LocalNode
  ) -> Lease.Outcome? {
    guard lease.expects(sequence, from: member, now: node.clock) else { return nil }
    lease.round?.unanswered.removeAll { $0 == member }
    guard let askers else { return nil }
    lease.countVote(
      of: member,
      listing: askers + (Mutation.majorityOmitsVoters.isEnabled ? [] : [member])
    )
    guard let round = lease.round else { return nil }
    if round.voters.count > size { excessVoters.formUnion(round.voters) }
    return round.isOpen && round.voters.count >= quorum ? lease.completeRound(node) : nil
  }

  /// Catches up with the member table, and returns the peers to ask for votes.
  ///
  /// - Complexity: O(members).
  private mutating func refresh(_ node: inout LocalNode) -> [MemberKey] {
    let memory = node.memory(ofLease: node.leaseLength)
    requests = requests.filter { node.clock.since($0.value.time) < memory }
    excessVoters = excessVoters.filter { member in
      node.usesMajority(member, in: scope) == true
        && node.members.slot(of: member).map(node.isLeaving) == false
    }
    var (peers, others): ([MemberKey], [MemberKey]) = ([], [])
    for member in node.livePeers {
      // A member's announcement can be stuck behind its writes, but its requests can't.
      let usesMajority = requests[member] != nil ? true : node.usesMajority(member, in: scope)
      if usesMajority == true { peers.append(member) }
      if usesMajority == false { others.append(member) }
    }
    let settings = zip(node.members.identities(of: peers), peers).compactMap { id, member in
      requests[member].map { (id: id, size: Int($0.request.size), interval: $0.request.interval) }
    }
    mistakes = excessVoters.count > size ? [.tooManyVoters(excessVoters.count)] : []
    if let other = settings.first(where: { $0.size != size }) {
      mistakes.append(.otherSize(other.size, at: other.id))
    }
    if let other = settings.first(where: { $0.interval != node.interval }) {
      mistakes.append(.otherInterval(at: other.id))
    }
    mistakes += node.members.identities(of: others).prefix(1).map { .noMajority(at: $0) }
    let voters = Array(peers.prefix(LeaseReply.askerLimit))
    // A leaving member abstains, and its replacement may already run in the same zone.
    let staying = (voters + [node.key]).filter {
      node.members.slot(of: $0).map(node.isLeaving) == false
    }
    reviewZones(of: staying, node)
    return voters
  }

  private mutating func reviewZones(of voters: [MemberKey], _ node: borrowing LocalNode) {
    let zones = voters.compactMap(node.members.zone(of:)).sorted()
    func zone(neededAmong count: Int) -> String? {
      count < quorum ? nil : zip(zones, zones.dropFirst(max(1, count - quorum))).first(where: ==)?.0
    }
    // During a start or a rolling update, the missing voters may yet come to other zones.
    shortSince = voters.count < size ? min(shortSince, node.clock) : .never
    let isLasting =
      node.clock.since(min(shortSince, node.clock)) >= Self.vacancyIntervals * node.interval
    crowdedZone = zone(neededAmong: isLasting ? voters.count : size).map { .init(name: $0) }
  }
}
