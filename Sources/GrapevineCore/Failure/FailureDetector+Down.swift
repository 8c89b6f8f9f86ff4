// Decides when a suspected member is declared down, and when to trust another node's report that a
// member is down.
extension FailureDetector {
  /// Declares down the next suspect whose grace period has expired; returns nil if there is none.
  mutating func judgeNext(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    guard suspicions.dueAt <= node.clock else { return nil }
    while pass.judged < suspicions.count {
      let suspicion = suspicions[pass.judged]
      guard suspicion.dueAt <= node.clock else {
        pass.judged += 1
        continue
      }
      if let slot = node.members.slot(of: suspicion.key),
        isDown(pass.judged, slot, &pass.witnessed, &node)
      {
        // Removal moves the last suspicion to this index, so the index doesn't advance.
        let observers = node.members.status(slot).suspectedBy
        declareDown(slot, by: .silence, &node)
        return Self.isSpeaker(among: observers, node) ? .update(suspicion.key) : .known
      }
      pass.judged += 1
    }
    suspicions.findNextDue()
    return nil
  }

  /// Returns when this node last heard from a peer that could confirm a suspicion, or nil if there
  /// is no such peer.
  ///
  /// A peer qualifies if it is live and not suspected.
  private static func lastSignOfOthers(_ node: LocalNode) -> Instant? {
    let heard = node.members.lastHeard(since: .zero).last { !node.members.isSuspected($0) }
    if let heard { return node.members.heardAt(heard) }
    var last: Instant?
    for slot in 0..<node.members.count
    where node.members.isLive(slot) && !node.members.isSuspected(slot) {
      guard slot != node.slot else { continue }
      last = max(last ?? .zero, node.members.heardAt(slot))
    }
    return last
  }

  /// Returns whether a suspect should be declared down now, and schedules its next evaluation.
  private mutating func isDown(
    _ index: Int,
    _ slot: Int,
    _ witnessed: inout Instant??,
    _ node: inout LocalNode
  ) -> Bool {
    let suspicion = suspicions[index]
    guard !PlantedFault.believeOneAccuser.isPlanted else { return true }
    let grace = Self.grace(node)
    let hasTwo = suspicion.secondAt.map { node.clock.since($0) >= grace } ?? false
    let lonely = node.interval.multipliedClamping(node.configuration.loneAccuserGrace)
    let hasStoodLong = node.clock.since(suspicion.firstAt) >= max(lonely, grace)
    suspicions[index].dueAt = Self.timeToJudge(node.clock.advanced(by: node.interval), node)
    // A node that has left receives no pushes, so it would miss a refutation.
    guard node.phase == .active else { return false }
    let heardAt = node.members.heardAt(slot)
    if heardAt > suspicion.since {
      // The member is alive but unaware of the suspicion. Restart the grace period from its last
      // packet.
      suspicions[index].restart(at: heardAt, askAt: Self.timeToAsk(node))
      return false
    }
    guard !PlantedFault.neverJudge.isPlanted else { return false }
    guard suspicions.unanswered(index, now: node.clock) >= grace / 4 else {
      // The suspect hasn't had time to answer: this node ran late, or had many suspects to ping.
      suspicions[index].dueAt = Self.timeToAsk(node)
      return false
    }
    if !hasTwo, hasStoodLong { node.metrics.loneVerdicts += 1 }
    if hasTwo || hasStoodLong { return true }
    // If no healthy peer has been heard since just before the suspicion, none is left to confirm
    // it.
    let shortlyBefore = Instant(
      nanoseconds: suspicion.firstAt.since(Instant(nanoseconds: 2 * node.interval))
    )
    guard node.clock.since(suspicion.firstAt) >= grace else { return false }
    let witnessedAt = witnessed ?? Self.lastSignOfOthers(node)
    witnessed = .some(witnessedAt)
    return witnessedAt.map { $0 < shortlyBefore } ?? true
  }

  /// Rounds `time` up to the next point at which suspicions are evaluated.
  ///
  /// All suspicions share 16 such points per interval. This bounds the number of passes over
  /// suspicions and members, however many suspicions arrive.
  static func timeToJudge(_ time: Instant, _ node: LocalNode) -> Instant {
    let step = max(node.interval / 16, 1)
    return time.advanced(by: (step - time.nanoseconds % step) % step)
  }

  mutating func declareDown(_ slot: Int, by detection: Detection, _ node: inout LocalNode) {
    let before = node.members.status(slot)
    let now = PastInstant(node.clock)
    node.members.update(slot) {
      $0.status.verdict = .down
      $0.verdictSince = now
    }
    node.metrics.verdictsOut += 1
    node.emitDown(node.members.id(inSlot: slot), by: detection)
    note(slot, before: before, &node)
  }

  /// Returns whether this node is the first unsuspected observer, which announces that the member
  /// is down.
  private static func isSpeaker(among observers: [MemberKey], _ node: LocalNode) -> Bool {
    let speaker = observers.first { key in
      guard let slot = node.members.slot(of: key) else { return false }
      return key == node.key || (node.members.isLive(slot) && !node.members.isSuspected(slot))
    }
    return speaker == node.key
  }

  // MARK: Reports from other nodes

  /// Challenges a report that a member is down if this node has no evidence for it.
  ///
  /// Returns whether a new challenge started, or nil if the report needs no challenge.
  mutating func challenge(
    _ claim: Section.Claim,
    _ slot: Int,
    isPushed: Bool,
    _ node: inout LocalNode
  ) -> Bool? {
    let isDoubtful =
      isDoubtful(claim, slot, &node) || (isPushed && isDoubtedForNoReason(claim, slot, &node))
    return isDoubtful ? challenges.begin(claim, slot, grace: Self.grace(node), &node) : nil
  }

  /// Returns whether a report declares a live member down without local evidence to support it.
  ///
  /// Normally this node learns of a suspicion first, and gives the member time to refute it. A
  /// report without that history may be forged, or come from a node that can send but not receive.
  /// It must not take down a member that still answers.
  private func isDoubtful(
    _ claim: Section.Claim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    let status = node.members.status(slot)
    guard claim.status.verdict == .down, status.verdict == .alive,
      claim.status.incarnation >= status.incarnation
    else { return false }
    guard claim.status.incarnation == status.incarnation,
      let index = suspicions.index(of: node.members.key(inSlot: slot))
    else { return true }
    // A member that was pinged only recently may be about to refute the suspicion.
    return node.members.heardAt(slot) > suspicions[index].firstAt
      || suspicions.unanswered(index, now: node.clock) < Self.grace(node) / 2
  }

  /// Returns whether fault injection forces an unnecessary challenge; see ``InjectedFaults``.
  private func isDoubtedForNoReason(
    _ claim: Section.Claim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    claim.status.verdict == .down && node.members.isLive(slot)
      && claim.status.incarnation >= node.members.status(slot).incarnation
      && node.quirks.act(at: .doubtedVerdict)
  }
}
