// When a suspected member is declared down, and when a report of that is believed.
extension FailureDetector {
  /// Declares the next suspected member down that has had its time to refute; nil if there is none.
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
        // The last suspicion takes the place of this one, and is looked at next.
        let observers = node.members.status(slot).suspectedBy
        declareDown(slot, by: .silence, &node)
        return Self.isSpeaker(among: observers, node) ? .update(suspicion.key) : .known
      }
      pass.judged += 1
    }
    suspicions.findNextDue()
    return nil
  }

  /// When one of those who could confirm a suspicion was heard of last: a member that lives and
  /// that nobody suspects; nil if there is none.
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

  /// Says whether a suspected member is down; else when to look again.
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
    // No push brings a refutation to one that has left.
    guard node.phase == .active else { return false }
    let heardAt = node.members.heardAt(slot)
    if heardAt > suspicion.since {
      // It lives, and has not heard what is said of it. If it falls silent now, that counts anew.
      suspicions[index].restart(at: heardAt, askAt: Self.timeToAsk(node))
      return false
    }
    guard !PlantedFault.neverJudge.isPlanted else { return false }
    guard suspicions.unanswered(index, now: node.clock) >= grace / 4 else {
      // This node ran late, or had many to ask.
      suspicions[index].dueAt = Self.timeToAsk(node)
      return false
    }
    if !hasTwo, hasStoodLong { node.metrics.loneVerdicts += 1 }
    if hasTwo || hasStoodLong { return true }
    // Nobody is left who could confirm the suspicion if none was heard of since shortly before.
    let shortlyBefore = Instant(
      nanoseconds: suspicion.firstAt.since(Instant(nanoseconds: 2 * node.interval))
    )
    guard node.clock.since(suspicion.firstAt) >= grace else { return false }
    let witnessedAt = witnessed ?? Self.lastSignOfOthers(node)
    witnessed = .some(witnessedAt)
    return witnessedAt.map { $0 < shortlyBefore } ?? true
  }

  /// The next moment from `time` on at which suspicions are judged.
  ///
  /// It is one in 16 in an interval, and the same for all: so that a pass over all suspicions and
  /// members is made as often at most, however many come one after the other.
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

  /// Whether this node is the first unsuspected observer, which tells the others that a member is
  /// down.
  private static func isSpeaker(among observers: [MemberKey], _ node: LocalNode) -> Bool {
    let speaker = observers.first { key in
      guard let slot = node.members.slot(of: key) else { return false }
      return key == node.key || (node.members.isLive(slot) && !node.members.isSuspected(slot))
    }
    return speaker == node.key
  }

  // MARK: Reports from elsewhere

  /// Puts a doubtful report that a member is down to that member first; returns whether that is
  /// new, or nil if there is no doubt.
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

  /// Says whether there is doubt about a report: its member is held alive here, and nothing here
  /// speaks for its being down.
  ///
  /// A member is suspected before it is declared down, and this node hears of that and gives the
  /// member the time to refute. A report that comes out of nothing, as of who can be heard but does
  /// not hear, or of a forger, makes nobody down who answers.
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
    // One that was asked a moment ago may be about to refute it.
    return node.members.heardAt(slot) > suspicions[index].firstAt
      || suspicions.unanswered(index, now: node.clock) < Self.grace(node) / 2
  }

  /// See ``Quirks``.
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
