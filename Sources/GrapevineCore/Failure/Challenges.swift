/// Reports from elsewhere that a member is down, which that member is asked about first.
struct Challenges: Sendable {
  struct Challenge: Sendable {
    let key: MemberKey
    /// What an answer to it is known by.
    let sequence: SequenceNumber
    let claim: Section.Claim
    /// When the member was asked first.
    var startedAt: Instant
    /// When the report is adopted.
    var endsAt: Instant
    /// When something is to be done about it: asking again, or adopting it.
    var dueAt: Instant
  }

  private(set) var open: [Challenge] = []

  @inline(__always)
  var nextDue: Instant { open.reduce(.never) { min($0, $1.dueAt) } }

  /// Asks a member about a report; says no if it is being asked already, or too many others are.
  mutating func begin(
    _ claim: Section.Claim,
    _ slot: Int,
    grace: UInt64,
    _ node: inout LocalNode
  ) -> Bool {
    let key = node.members.key(inSlot: slot)
    guard !open.contains(where: { $0.key == key }),
      open.count < node.configuration.verificationLimit
    else { return false }
    let end = node.clock.advanced(by: grace)
    let sequence = node.expectAck(for: .challenge)
    open.append(
      Challenge(
        key: key,
        sequence: sequence,
        claim: claim,
        startedAt: node.clock,
        endsAt: end,
        dueAt: Self.nextAsking(before: end, node)
      )
    )
    node.metrics.challengesOut += 1
    node.ping(slot, sequence, claim: claim)
    return true
  }

  /// Says whether an answer is one to a report: then the member may concede it.
  func expects(_ sequence: SequenceNumber, from key: MemberKey) -> Bool {
    open.contains { $0.key == key && $0.sequence == sequence }
  }

  /// A member has a new incarnation, which refutes the reports about earlier ones.
  mutating func noteIncarnation(_ incarnation: UInt64, of key: MemberKey, _ node: inout LocalNode) {
    guard let index = open.firstIndex(where: { $0.key == key }),
      open[index].claim.status.incarnation < incarnation
    else { return }
    node.acks.remove(open.remove(at: index).sequence)
    node.metrics.challengesRefuted += 1
  }

  /// Lets all go on as if a time had not passed.
  mutating func shift(by length: UInt64) {
    for index in open.indices {
      open[index].startedAt = open[index].startedAt.advanced(by: length)
      open[index].endsAt = open[index].endsAt.advanced(by: length)
    }
  }

  /// Asks again those who have not answered; returns the next report that its member has not
  /// refuted in time.
  ///
  /// Who was heard meanwhile lives, and did not hear of it: the report is dropped until an exchange
  /// brings it again.
  mutating func nextUnrefuted(_ node: inout LocalNode) -> (claim: Section.Claim, slot: Int)? {
    while let index = open.firstIndex(where: { $0.dueAt <= node.clock }) {
      let challenge = open[index]
      let slot = node.members.slot(of: challenge.key)
      guard node.clock >= challenge.endsAt else {
        open[index].dueAt = Self.nextAsking(before: challenge.endsAt, node)
        if let slot { node.ping(slot, challenge.sequence, claim: challenge.claim) }
        continue
      }
      node.acks.remove(open.remove(at: index).sequence)
      if let slot, node.members.heardAt(slot) <= challenge.startedAt {
        return (challenge.claim, slot)
      }
    }
    return nil
  }

  /// When a member is asked again: a ping may be lost, and so may its answer.
  private static func nextAsking(before end: Instant, _ node: LocalNode) -> Instant {
    min(end, node.clock.advanced(by: max(node.interval / 4, min(node.roundTrip, node.interval))))
  }
}
