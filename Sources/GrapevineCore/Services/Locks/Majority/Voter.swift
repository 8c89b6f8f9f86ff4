/// This node's votes for the leases of one ring.
///
/// A voter refuses no lease. It only tells each asker who else may have one.
struct Voter: Sendable {
  /// When this node may first vote.
  ///
  /// By then, its predecessor's votes have expired.
  let votesFrom: Instant
  private var askers: [(member: MemberKey, until: Instant)] = []

  init(_ node: inout LocalNode) {
    let wait: TimeAmount = Mutation.majorityVotesAtOnce.isEnabled ? .zero : node.voteLifetime
    votesFrom = node.clock.advanced(by: wait)
  }

  /// Returns the other members that have asked recently, or nil to abstain.
  mutating func vote(for member: MemberKey, isPreVote: Bool, _ node: inout LocalNode)
    -> [MemberKey]?
  {
    let now = node.clock
    // A leaving member doesn't count toward the ring's size, so its replacement may be voting.
    let isLeaving = node.isLeaving(node.slot) && !Mutation.majorityLeaverVotes.isEnabled
    guard now >= votesFrom, !isLeaving, node.members.isLive(member) else { return nil }
    askers.removeAll { $0.until <= now }
    let others = askers.map(\.member).filter { $0 != member }
    guard others.count < LeaseReply.capacity(packetSize: node.configuration.maximumPacketSize)
    else { return nil }
    if !isPreVote, member != node.key {
      let lifetime = Mutation.majorityForgetsEarly.isEnabled ? node.leaseLength : node.voteLifetime
      askers.removeAll { $0.member == member }
      askers.append((member, now.advanced(by: lifetime)))
    }
    return Mutation.majorityListsNobody.isEnabled ? [] : others
  }
}

extension LocalNode {
  /// How long a lease lasts, from the start of the round that gave it.
  var leaseLength: TimeAmount { 4 * interval }
  /// The time that work always has to stop after its lock is lost.
  var stopPeriod: TimeAmount { interval }
  /// How long a voter remembers an asker: the lease, the stop period and a margin for clock drift.
  var voteLifetime: TimeAmount { 6 * interval }

  func isLeaving(_ slot: Int) -> Bool { members.state(slot).has(ReservedKeys.leaving) }
}
