/// Verifies other nodes' reports that a member is down.
///
/// This node pings the member, directly and through relays, before it adopts such a report.
struct Challenges: Sendable {
  struct Challenge: Sendable {
    let key: MemberKey
    /// The sequence number that identifies acks to this challenge.
    let sequence: SequenceNumber
    let claim: Section.StatusClaim
    /// When the member was first pinged.
    var startedAt: Instant
    /// When the report is adopted unless the member refutes it.
    var endsAt: Instant
    /// When to ping again or adopt the report.
    var dueAt: Instant
  }

  private(set) var pending: [Challenge] = []

  @inline(__always)
  var nextDue: Instant { pending.reduce(.never) { min($0, $1.dueAt) } }

  /// Starts a challenge by pinging the member with the report.
  ///
  /// Returns false if the member already has a challenge, or if too many are pending.
  mutating func begin(
    _ claim: Section.StatusClaim,
    _ slot: Int,
    grace: TimeAmount,
    _ node: inout LocalNode
  ) -> Bool {
    let key = node.members.key(inSlot: slot)
    guard !pending.contains(where: { $0.key == key }),
      pending.count < node.configuration.verificationLimit
    else { return false }
    // The member may take the whole grace period, so the ping and its ack need time of their own.
    let end = node.clock.advanced(by: grace + Self.pingTime(node))
    let sequence = node.expectAck(for: .challenge)
    pending.append(
      Challenge(
        key: key,
        sequence: sequence,
        claim: claim,
        startedAt: node.clock,
        endsAt: end,
        dueAt: Self.nextRetry(before: end, node)
      )
    )
    node.metrics.challengesOut += 1
    node.ping(slot, sequence, claim: claim)
    return true
  }

  /// Drops a report, because its member has answered a relay.
  mutating func handleRelayedAck(_ ack: Ping, _ node: inout LocalNode) {
    guard let index = pending.firstIndex(where: { $0.key == ack.target }),
      pending[index].sequence == ack.sequence
    else { return }
    node.acks.remove(pending.remove(at: index).sequence)
  }

  /// Ends a member's challenge if its new incarnation refutes the report.
  mutating func handleNewIncarnation(
    _ incarnation: UInt64,
    of key: MemberKey,
    _ node: inout LocalNode
  ) {
    guard let index = pending.firstIndex(where: { $0.key == key }),
      pending[index].claim.status.incarnation < incarnation
    else { return }
    node.acks.remove(pending.remove(at: index).sequence)
    node.metrics.challengesRefuted += 1
  }

  mutating func removeAll(_ node: inout LocalNode) {
    for challenge in pending { node.acks.remove(challenge.sequence) }
    self = Challenges()
  }

  /// Postpones all challenges by the length of a process pause.
  mutating func shift(by length: TimeAmount) {
    for index in pending.indices {
      pending[index].startedAt = pending[index].startedAt.advanced(by: length)
      pending[index].endsAt = pending[index].endsAt.advanced(by: length)
    }
  }

  /// Retries unanswered challenges, and returns the next report that was not refuted in time.
  ///
  /// If a packet arrived from the member in the meantime, it is alive and merely missed the pings.
  /// The report is then dropped until anti-entropy delivers it again.
  ///
  /// A retry also takes a relay, as far as `probeCount` probes leave room in `verificationLimit`.
  mutating func nextUnrefuted(probeCount: Int, _ node: inout LocalNode)
    -> (claim: Section.StatusClaim, slot: Int)?
  {
    while let index = pending.firstIndex(where: { $0.dueAt <= node.clock }) {
      let challenge = pending[index]
      let slot = node.members.slot(of: challenge.key)
      guard node.clock >= challenge.endsAt else {
        pending[index].dueAt = Self.nextRetry(before: challenge.endsAt, node)
        if let slot { node.ping(slot, challenge.sequence, claim: challenge.claim) }
        guard node.configuration.relayCount > 0,
          probeCount + index < node.configuration.verificationLimit,
          let relay = node.randomLiveMembers(2).first(where: { $0 != slot })
        else { continue }
        node.requestPing(of: challenge.key, via: relay, challenge.sequence)
        continue
      }
      node.acks.remove(pending.remove(at: index).sequence)
      if let slot, node.members.heardAt(slot) <= challenge.startedAt {
        return (challenge.claim, slot)
      }
    }
    return nil
  }

  /// Returns when to ping again, in case the ping or its ack was lost.
  private static func nextRetry(before end: Instant, _ node: LocalNode) -> Instant {
    min(end, node.clock.advanced(by: pingTime(node)))
  }

  /// Returns how long a ping and its ack may take.
  private static func pingTime(_ node: LocalNode) -> TimeAmount {
    max(node.interval.quarter, min(node.roundTrip, node.interval))
  }
}
