// Decides when a suspected member is declared down, and when to trust another node's report that a
// member is down.
extension FailureDetector {
  /// Declares down the next suspect whose grace period has expired; returns nil if there is none.
  mutating func declareNextDown(_ pass: inout Pass, _ node: inout LocalNode) -> Finding? {
    guard suspicions.dueAt <= node.clock else { return nil }
    while pass.suspicionIndex < suspicions.count {
      let suspicion = suspicions[pass.suspicionIndex]
      guard suspicion.dueAt <= node.clock else {
        pass.suspicionIndex += 1
        continue
      }
      if let slot = node.members.slot(of: suspicion.key),
        shouldDeclareDown(pass.suspicionIndex, slot, &pass.peerHeardAt, &node)
      {
        // Removal moves the last suspicion to this index, so the index doesn't advance.
        let observers = node.members.status(slot).suspectedBy
        declareDown(slot, by: .silence, &node)
        let isAnnouncer = Self.isAnnouncer(among: observers, node)
        return .declaredDown(suspicion.key, by: .silence, isAnnouncer: isAnnouncer)
      }
      pass.suspicionIndex += 1
    }
    suspicions.recomputeBounds()
    return nil
  }

  /// Returns when this node last heard from a peer that could confirm a suspicion, or nil if there
  /// is no such peer.
  ///
  /// A peer qualifies if it is live and not suspected.
  private static func lastHeardFromHealthyPeer(_ node: LocalNode) -> Instant? {
    let heard = node.members.recentlyHeard(since: .zero).last { !node.members.isSuspected($0) }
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
  private mutating func shouldDeclareDown(
    _ index: Int,
    _ slot: Int,
    _ cachedPeerHeardAt: inout Instant??,
    _ node: inout LocalNode
  ) -> Bool {
    let suspicion = suspicions[index]
    guard !Mutation.trustSingleSuspicion.isEnabled else { return true }
    let grace = Self.grace(node)
    let isConfirmed = suspicion.secondSuspectedAt.map { node.clock.since($0) >= grace } ?? false
    let singleGrace = node.interval * node.configuration.singleSuspicionGrace
    let hasTimedOut = node.clock.since(suspicion.firstSuspectedAt) >= max(singleGrace, grace)
    suspicions[index].dueAt = Self.evaluationTime(
      node.clock.advanced(by: node.interval),
      interval: node.interval
    )
    // Declare no member down after leaving: this node gets no pushes, so it would miss a
    // refutation.
    guard node.phase == .active else { return false }
    let heardAt = node.members.heardAt(slot)
    if heardAt > suspicion.graceStart {
      // The member is alive but unaware of the suspicion. Restart the grace period from its last
      // packet.
      suspicions[index].restart(at: heardAt, pingAt: Self.nextPingTime(node))
      return false
    }
    guard !Mutation.neverDeclareDown.isEnabled else { return false }
    guard suspicions.unansweredTime(index, now: node.clock) >= grace.quarter else {
      // The suspect hasn't had time to answer: this node ran late, or had many suspects to ping.
      suspicions[index].dueAt = Self.nextPingTime(node)
      return false
    }
    guard hasTimedOut || !comebacks.keepsStalling(suspicion.key, now: node.clock) else {
      return false
    }
    if !isConfirmed, hasTimedOut { node.metrics.loneVerdicts += 1 }
    if isConfirmed || hasTimedOut { return true }
    // Don't wait for a second observer if no healthy peer has been heard from since just before the
    // suspicion began. No peer is left to confirm the suspicion.
    let cutoff = suspicion.firstSuspectedAt - 2 * node.interval
    guard node.clock.since(suspicion.firstSuspectedAt) >= grace else { return false }
    let peerHeardAt = cachedPeerHeardAt ?? Self.lastHeardFromHealthyPeer(node)
    cachedPeerHeardAt = .some(peerHeardAt)
    return peerHeardAt.map { $0 < cutoff } ?? true
  }

  /// For how many intervals a suspicion may pass between nodes, in addition to its grace period.
  private static var suspicionSpreadLimit: Int { 100 }

  /// Returns whether this node forgot a member so soon that others may still suspect that member.
  static func hasForgottenEarly(_ node: LocalNode) -> Bool {
    guard let createdAt = node.tombstones.droppedUpTo else { return false }
    let longestGrace = max(grace(node), node.interval * node.configuration.singleSuspicionGrace)
    return node.clock.since(createdAt) < longestGrace + node.interval * suspicionSpreadLimit
  }

  /// Rounds `time` up to the next point at which suspicions are evaluated.
  ///
  /// All suspicions share 16 such points per interval. This bounds the number of passes over
  /// suspicions and members, however many suspicions arrive.
  static func evaluationTime(_ time: Instant, interval: TimeAmount) -> Instant {
    let step = max(interval.sixteenth, .nanoseconds(1)).nanoseconds
    return time.advanced(by: .nanoseconds((step - time.nanoseconds % step) % step))
  }

  mutating func declareDown(_ slot: Int, by detection: Detection, _ node: inout LocalNode) {
    let before = node.members.status(slot)
    let now = PastInstant(node.clock)
    node.members.update(slot) {
      $0.status.state = .down
      $0.departedAt = now
      $0.hasExited = detection == .exit
    }
    node.metrics.verdictsOut += 1
    node.emitDown(node.members.id(inSlot: slot), by: detection)
    handleStatusChange(slot, before: before, &node)
  }

  /// Returns whether this node is responsible for announcing that the member is down.
  ///
  /// The announcer is the first of `observers` that is live and not suspected itself.
  private static func isAnnouncer(among observers: [MemberKey], _ node: LocalNode) -> Bool {
    let announcer = observers.first { key in
      guard let slot = node.members.slot(of: key) else { return false }
      return key == node.key || (node.members.isLive(slot) && !node.members.isSuspected(slot))
    }
    return announcer == node.key
  }

  // MARK: Reports from other nodes

  /// Challenges a report that a member is down, unless local evidence supports the report.
  ///
  /// Returns whether a new challenge started, or nil if the report needs no challenge.
  mutating func challenge(
    _ claim: Section.StatusClaim,
    _ slot: Int,
    isPushed: Bool,
    _ node: inout LocalNode
  ) -> Bool? {
    let isUnverified =
      needsChallenge(claim, slot, &node) || (isPushed && injectsChallenge(claim, slot, &node))
    // The reporter may not know that a suspect keeps stalling, so this node decides for itself.
    let key = node.members.key(inSlot: slot)
    let isPremature =
      claim.status.state == .down && node.members.isLive(slot)
      && claim.status.incarnation == node.members.status(slot).incarnation
      && comebacks.keepsStalling(key, now: node.clock)
    guard isUnverified || isPremature else { return nil }
    exits.recordReport(about: key, at: node.clock)
    return isUnverified && challenges.begin(claim, slot, grace: Self.grace(node), &node)
  }

  /// Returns whether a report declares a live member down without local evidence to support it.
  ///
  /// Normally this node learns of a suspicion first, and gives the member time to refute it. A
  /// report without that history may be forged, or come from a node that can send but not receive.
  /// Such a report must not take down a member that still answers.
  private func needsChallenge(
    _ claim: Section.StatusClaim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    let status = node.members.status(slot)
    guard claim.status.state == .down, status.state == .alive,
      claim.status.incarnation >= status.incarnation
    else { return false }
    guard claim.status.incarnation == status.incarnation,
      let index = suspicions.index(of: node.members.key(inSlot: slot))
    else { return true }
    // A member that was pinged only recently may be about to refute the suspicion.
    return node.members.heardAt(slot) > suspicions[index].firstSuspectedAt
      || suspicions.unansweredTime(index, now: node.clock) < Self.grace(node).half
  }

  /// Returns whether fault injection forces an unnecessary challenge; see ``InjectedFaults``.
  private func injectsChallenge(
    _ claim: Section.StatusClaim,
    _ slot: Int,
    _ node: inout LocalNode
  ) -> Bool {
    claim.status.state == .down && node.members.isLive(slot)
      && claim.status.incarnation >= node.members.status(slot).incarnation
      && node.injectedFaults.fires(at: .needlessChallenge)
  }
}
