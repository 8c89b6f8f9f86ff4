/// This node's permission to hold locks, and the rounds of votes that renew it.
///
/// Many nodes have a lease at once. The votes behind a lease share a voter with those of every
/// later round. So a round lists all members that may hold a lock, and a claim asks them all.
/// ``Voting`` or a ``FixedMajority`` decides who votes.
struct Lease: Sendable {
  enum Outcome: Sendable {
    case renewed(round: Int, listed: Set<MemberKey>)
    case failed(round: Int)
  }

  struct Round: Sendable {
    let sequence: SequenceNumber
    let startedAt: Instant
    let deadline: Instant
    /// The length of the lease that the round gives.
    let length: TimeAmount
    let isPreVote: Bool
    var unanswered: [MemberKey]
    var voters: [MemberKey] = []
    var listed: Set<MemberKey> = []
    fileprivate var repeatsAt: Instant = .never
    fileprivate(set) var isOpen: Bool = true
  }

  /// The start and the end of the lease, if it is running.
  private(set) var term: Range<Instant>?
  var round: Round?
  /// The other members that the last successful round has listed.
  private(set) var listed: Set<MemberKey> = []
  /// The voters of the round before the current one.
  private(set) var lastVoters: [MemberKey] = []
  /// Whether the last round succeeded, which shows that this node can hear the voters.
  private(set) var hearsVoters: Bool = false
  /// The claims that may be waiting for the lease or for one of its rounds.
  var recentClaims: Set<LockID> = []
  /// The time until which the lack of a lease is normal.
  var startupEndsAt: Instant = .zero
  private var roundCount: Int = 0
  private var nextRoundAt: Instant = .never
  /// The time that a majority takes to answer.
  private var roundTrip: RoundTrip = RoundTrip()
  /// When members left or passed this node's exit check, for as long as voters may list them.
  private var ends: [MemberKey: Instant] = [:]

  var nextDue: Instant { min(nextStepAt, term?.upperBound ?? .never) }
  var nextStepAt: Instant { round.flatMap { $0.isOpen ? $0.repeatsAt : nil } ?? nextRoundAt }
  var voteCount: Int { max(lastVoters.count, round?.voters.count ?? 0) }
  /// Whether the latest round has failed, or can no longer succeed.
  var isAtRisk: Bool { !hearsVoters || round.map { $0.isOpen && $0.unanswered.isEmpty } == true }

  func isRunning(at now: Instant) -> Bool { now < term?.upperBound ?? .zero }

  func state(now: Instant) -> MajorityStatus.State {
    isRunning(at: now) ? .reached : now < startupEndsAt ? .starting : .missing
  }

  /// Has a new round start as soon as possible, and returns its number.
  @discardableResult
  mutating func requestRound(now: Instant) -> Int {
    nextRoundAt = min(nextRoundAt, now)
    return roundCount + (Mutation.majorityReusesRound.isEnabled && round?.isOpen == true ? 0 : 1)
  }

  /// Drops the current round, and starts the next one at `time`.
  mutating func abandonRound(nextAt time: Instant) {
    round?.isOpen = false
    nextRoundAt = time
  }

  /// Moves the end of a lease that has not been expired yet.
  mutating func setEnd(_ end: Instant) { term = term.map { min($0.lowerBound, end)..<end } }

  /// Ends a lease whose time is up, and returns whether it did.
  mutating func expire(now: Instant) -> Bool {
    guard term != nil, !isRunning(at: now) else { return false }
    (term, hearsVoters) = (nil, false)
    return true
  }

  mutating func recordEnd(of member: MemberKey, _ node: borrowing LocalNode) {
    let (now, lifetime) = (node.clock, 3 * (round?.length ?? node.leaseLength))
    ends = ends.filter { now.since($0.value) < lifetime }
    ends[member] = now
  }

  func hasEnded(_ member: MemberKey, _ members: borrowing MemberTable) -> Bool {
    guard let slot = members.slot(of: member) else { return ends[member] != nil }
    return members.status(slot).state == .left
      || ends[member].map { !members.isLive(slot) || members.heardAt(slot) <= $0 } == true
  }
}

// MARK: Rounds

extension Lease {
  /// Gives up a round whose time is over.
  mutating func failOverdueRound(now: Instant) -> Outcome? {
    guard let current = round, current.isOpen, now >= current.deadline else { return nil }
    (hearsVoters, lastVoters) = (false, current.voters)
    round?.isOpen = false
    // The lease is at risk, so the next round repeats its requests early.
    roundTrip = RoundTrip()
    return .failed(round: roundCount)
  }

  /// Starts a round, which fails after `timeLimit`.
  mutating func startRound(
    asking peers: [MemberKey],
    length: TimeAmount,
    timeLimit: TimeAmount,
    _ node: inout LocalNode
  ) {
    let now = node.clock
    lastVoters = round.take()?.voters ?? []
    (nextRoundAt, roundCount) = (now.advanced(by: node.interval), roundCount + 1)
    round = Round(
      sequence: node.nextSequence(),
      startedAt: now,
      deadline: now.advanced(by: Mutation.majorityAcceptsLateVotes.isEnabled ? length : timeLimit),
      length: length,
      // A node that hears no replies must not be listed, because every claim would wait for it.
      isPreVote: term == nil && !hearsVoters && !Mutation.majoritySkipsPreVote.isEnabled,
      unanswered: peers
    )
  }

  /// Schedules the repetition of the requests that have just been sent.
  mutating func scheduleRepeat(after delay: TimeAmount, _ node: borrowing LocalNode) {
    guard let current = round else { return }
    let answerTime = min((roundTrip.base ?? .zero) * 3 / 2, node.interval)
    let time = max(node.clock.advanced(by: delay), current.startedAt.advanced(by: answerTime))
    round?.repeatsAt = current.unanswered.isEmpty ? current.deadline : min(time, current.deadline)
  }

  mutating func repeatNow(_ now: Instant) { round?.repeatsAt = now }

  func expects(_ sequence: SequenceNumber, from member: MemberKey, now: Instant) -> Bool {
    round.map { $0.sequence == sequence && now < $0.deadline && $0.unanswered.contains(member) }
      == true
  }

  mutating func countVote(of member: MemberKey, listing askers: some Sequence<MemberKey>) {
    round?.unanswered.removeAll { $0 == member }
    round?.voters.append(member)
    if !Mutation.majorityListsNobody.isEnabled { round?.listed.formUnion(askers) }
  }

  /// Closes a round that has enough votes; a pre-vote has no outcome.
  mutating func completeRound(_ node: borrowing LocalNode) -> Outcome? {
    guard let current = round else { return nil }
    round?.isOpen = false
    hearsVoters = true
    roundTrip.record(node.clock.since(current.startedAt), now: node.clock)
    guard !current.isPreVote else {
      nextRoundAt = node.clock
      return nil
    }
    let start = Mutation.majorityCountsFromReply.isEnabled ? node.clock : current.startedAt
    let end = max(start.advanced(by: current.length), term?.upperBound ?? .zero)
    (term, startupEndsAt) = (min(term?.lowerBound ?? node.clock, end)..<end, .zero)
    listed = current.listed.filter { $0 != node.key && !hasEnded($0, node.members) }
    return .renewed(round: roundCount, listed: listed)
  }
}

extension LocalNode {
  /// The usual length of a lease, from the start of the round that gave it.
  var leaseLength: TimeAmount { 4 * interval }
  /// The time that work always has to stop after its lock is lost.
  var stopPeriod: TimeAmount { interval }
  /// How soon a round repeats its unanswered requests.
  var voteRepeatDelay: TimeAmount { min(lockRoundLength, interval.quarter) }

  /// Returns how long a voter remembers a lease: with the stop period, and a margin for drift.
  func memory(ofLease length: TimeAmount) -> TimeAmount { (length + stopPeriod) * 6 / 5 }

  func isLeaving(_ slot: Int) -> Bool { members.state(slot).has(ReservedKeys.leaving) }
}
