/// This node's permission to hold the locks of a majority ring, and the rounds that renew it.
///
/// Many nodes have a lease at once. The majority behind a lease shares a voter with the majority of
/// every later round. So a round lists all members that may hold a lock, and a claim asks them all.
struct Lease: Sendable {
  enum Outcome: Sendable {
    case renewed(round: Int, listed: [MemberKey])
    case failed(round: Int)
  }

  private struct Round: Sendable {
    let sequence: SequenceNumber
    let startedAt: Instant
    let isPreVote: Bool
    var unanswered: [MemberKey]
    var repeatsAt: Instant
    var voters: [MemberKey] = []
    var listed: Set<MemberKey> = []
    var isOpen: Bool = true
  }

  private let ring: RingID
  private(set) var electorate: Electorate
  private(set) var voter: Voter
  /// The start and the end of the lease, if it is running.
  private(set) var term: Range<Instant>?
  private var round: Round?
  private var roundCount: Int = 0
  private var nextRoundAt: Instant
  /// Whether the last round succeeded, which shows that this node can hear the voters.
  private var hearsVoters: Bool = false
  /// The number of votes in the last completed round.
  private var voteCount: Int = 0
  /// The time that a majority takes to answer.
  private var roundTrip: RoundTrip = RoundTrip()
  /// The time until which the lack of a lease is normal.
  private var startupEndsAt: Instant

  init(in scope: LockScope, size: Int, _ node: inout LocalNode) {
    ring = scope.id
    electorate = Electorate(of: scope, size: size)
    voter = Voter(&node)
    nextRoundAt = node.clock
    startupEndsAt = voter.votesFrom.advanced(by: node.leaseLength)
  }

  var nextDue: Instant {
    let step = round.flatMap { $0.isOpen ? $0.repeatsAt : nil } ?? nextRoundAt
    return min(step, term?.upperBound ?? .never)
  }

  func isRunning(at now: Instant) -> Bool { now < term?.upperBound ?? .zero }

  func status(ring name: String, now: Instant) -> MajorityStatus {
    MajorityStatus(
      ring: name,
      state: isRunning(at: now) ? .reached : now < startupEndsAt ? .starting : .missing,
      size: electorate.size,
      voteCount: max(voteCount, round?.voters.count ?? 0),
      quorum: electorate.quorum,
      mistakes: electorate.mistakes,
      crowdedZone: electorate.crowdedZone,
      isAtRisk: !hearsVoters || round.map { $0.isOpen && $0.unanswered.isEmpty } == true
    )
  }
}

// MARK: Inputs

extension Lease {
  /// Has a new round start as soon as possible, and returns its number.
  mutating func requestRound(now: Instant) -> Int {
    nextRoundAt = min(nextRoundAt, now)
    return roundCount + (Mutation.majorityReusesRound.isEnabled && round?.isOpen == true ? 0 : 1)
  }

  /// Ends a lease whose time is up, and returns whether it did.
  mutating func expire(now: Instant) -> Bool {
    guard term != nil, !isRunning(at: now) else { return false }
    (term, hearsVoters) = (nil, false)
    return true
  }

  /// Starts over as a new instance, which no voter remembers yet.
  mutating func restart(_ node: inout LocalNode) {
    (voter, term, round, hearsVoters) = (Voter(&node), nil, nil, false)
  }

  mutating func recordEnd(of member: MemberKey, now: Instant) {
    electorate.recordEnd(of: member, now: now)
  }

  mutating func answer(_ request: LeaseRequest, of peer: MemberKey, _ node: inout LocalNode)
    -> [MemberKey]?
  {
    if node.members.isLive(peer) { electorate.record(request, of: peer, now: node.clock) }
    // This node would forget its vote before a longer lease has ended.
    guard request.interval <= node.interval else { return nil }
    return voter.vote(for: peer, isPreVote: request.isPreVote, &node)
  }

  /// Runs the step that is due: starts a round, repeats its requests, or gives it up.
  mutating func advance(_ outgoing: inout [InquiryBatch], isDamped: Bool, _ node: inout LocalNode)
    -> Outcome?
  {
    guard let current = round, current.isOpen else {
      return startRound(&outgoing, isDamped: isDamped, &node)
    }
    guard node.clock < deadline(of: current, node) else {
      (hearsVoters, voteCount) = (false, current.voters.count)
      round?.isOpen = false
      // The lease is at risk, so the next round repeats its requests early.
      roundTrip = RoundTrip()
      return .failed(round: roundCount)
    }
    sendRequests(&outgoing, &node)
    return nil
  }

  /// Counts a vote for the current round; `askers` is nil for an abstention.
  mutating func handleVote(
    _ askers: [MemberKey]?,
    _ sequence: SequenceNumber,
    from member: MemberKey,
    _ node: inout LocalNode
  ) -> Outcome? {
    guard var current = round, current.sequence == sequence,
      node.clock < deadline(of: current, node),
      member == node.key || current.unanswered.contains(member)
    else { return nil }
    defer { round = current }
    current.unanswered.removeAll { $0 == member }
    guard let askers else { return nil }
    current.voters.append(member)
    electorate.recordVotes(of: current.voters)
    guard current.isOpen else { return nil }
    current.listed.formUnion(askers)
    if !Mutation.majorityOmitsVoters.isEnabled { current.listed.insert(member) }
    guard current.voters.count >= electorate.quorum else { return nil }
    (current.isOpen, hearsVoters) = (false, true)
    roundTrip.record(node.clock.since(current.startedAt), now: node.clock)
    guard !current.isPreVote else {
      nextRoundAt = node.clock
      return nil
    }
    let start = Mutation.majorityCountsFromReply.isEnabled ? node.clock : current.startedAt
    (term, startupEndsAt) = (
      (term?.lowerBound ?? node.clock)..<start.advanced(by: node.leaseLength), .zero
    )
    let listed = current.listed.filter { $0 != node.key && !electorate.hasEnded($0, node.members) }
    return .renewed(round: roundCount, listed: listed.sorted())
  }
}

// MARK: Rounds

extension Lease {
  private func deadline(of round: Round, _ node: borrowing LocalNode) -> Instant {
    let limit = Mutation.majorityAcceptsLateVotes.isEnabled ? node.leaseLength : node.interval
    return round.startedAt.advanced(by: limit)
  }

  private mutating func startRound(
    _ outgoing: inout [InquiryBatch],
    isDamped: Bool,
    _ node: inout LocalNode
  ) -> Outcome? {
    voteCount = round.take()?.voters.count ?? 0
    nextRoundAt = node.clock.advanced(by: node.interval)
    guard !isDamped else { return nil }
    roundCount += 1
    // A node that hears no replies must not be listed, because every claim would wait for it.
    let isPreVote = term == nil && !hearsVoters && !Mutation.majoritySkipsPreVote.isEnabled
    let sequence = node.nextSequence()
    round = Round(
      sequence: sequence,
      startedAt: node.clock,
      isPreVote: isPreVote,
      unanswered: electorate.refresh(&node),
      repeatsAt: .never
    )
    sendRequests(&outgoing, &node)
    let vote = voter.vote(for: node.key, isPreVote: isPreVote, &node)
    return handleVote(vote, sequence, from: node.key, &node)
  }

  private mutating func sendRequests(_ outgoing: inout [InquiryBatch], _ node: inout LocalNode) {
    guard let current = round else { return }
    let request = LeaseRequest(
      ring: ring,
      size: UInt8(electorate.size),
      interval: node.interval,
      isPreVote: current.isPreVote
    )
    outgoing.append(InquiryBatch(.lease(request), current.sequence, current.unanswered))
    let delay = current.unanswered.isEmpty ? .max : min(node.lockRoundLength, node.interval.quarter)
    let answersDueAt = current.startedAt.advanced(by: (roundTrip.base ?? .zero) * 3 / 2)
    let time = min(max(node.clock.advanced(by: delay), answersDueAt), deadline(of: current, node))
    round?.repeatsAt = time
  }
}
