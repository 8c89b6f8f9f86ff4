// Decides whether this node refutes a claim that it is suspected or down, and runs the reachability
// checks for flap damping.
extension FailureDetector {
  /// The kind of claim that this node refuted.
  enum Refutation: Sendable {
    case suspicion
    case down
  }

  /// Refutes a claim against this node by raising its incarnation, unless ``FlapDamping`` prevents
  /// that.
  mutating func refute(_ claimed: MemberStatus, _ node: inout LocalNode) -> Refutation? {
    let own = node.members.status(node.slot)
    guard node.phase == .active, claimed.incarnation >= own.incarnation,
      claimed.incarnation < .max, claimed != own, !Mutation.neverRefute.isEnabled,
      damping.permitsRefutation(of: claimed.incarnation, now: node.clock)
    else { return nil }
    return refute(claimed.incarnation, isDown: claimed.state == .down, &node)
  }

  private mutating func refute(
    _ incarnation: UInt64,
    isDown: Bool,
    _ node: inout LocalNode
  ) -> Refutation {
    node.members.update(node.slot) { $0.status = MemberStatus(incarnation: incarnation + 1) }
    node.metrics.refutations += 1
    guard isDown else { return .suspicion }
    resetSilenceTimers(&node)
    // The other members may only have seemed to stall.
    comebacks = Comebacks()
    return .down
  }

  /// Returns the status that this node reports for itself in reply to `claim`.
  ///
  /// A damped node confirms a claim that it is down. Members that can still reach it then agree
  /// with the rest of the cluster.
  func ownStatus(inReplyTo claim: Section.StatusClaim, _ node: LocalNode) -> Section.StatusClaim {
    let own = node.members[node.slot].claim(now: node.clock)
    let isConceded =
      damping.isActive && node.phase == .active && claim.status.state == .down
      && claim.status.incarnation >= own.status.incarnation
    return isConceded ? claim : own
  }

  // MARK: Reachability checks

  /// Starts, retries or times out the check of whether members can reach this node.
  mutating func checkReachability(_ node: inout LocalNode) -> Refutation? {
    guard damping.dueAt <= node.clock else { return nil }
    guard node.phase == .active else {
      damping.end()
      return nil
    }
    guard let check = damping.check else { return beginCheck(&node) }
    guard node.clock >= check.endsAt else {
      sendPings(check, &node)
      return nil
    }
    let wasActive = damping.isActive
    damping.recordFailure(now: node.clock)
    if damping.isActive, !wasActive { node.emit(.damped(true)) }
    return nil
  }

  private mutating func beginCheck(_ node: inout LocalNode) -> Refutation? {
    // Skip the check during a mass failure, when most members may be down.
    let targets =
      massFailureStart(node.members) == nil || damping.isActive
      ? randomPeersToCheck(&node) : []
    guard !targets.isEmpty else { return endDamping(&node) }
    let check = FlapDamping.Check(
      sequence: node.expectAck(for: .damping),
      endsAt: node.clock.advanced(
        by: max(node.responseTimeout, FlapDamping.checkTimeout * node.interval)
      ),
      waiting: targets
    )
    damping.check = check
    sendPings(check, &node)
    if damping.isActive, let slot = damping.lastResponder.flatMap({ node.members.slot(of: $0) }) {
      node.ping(slot, check.sequence)
    }
    return nil
  }

  private mutating func sendPings(_ check: FlapDamping.Check, _ node: inout LocalNode) {
    damping.dueAt = min(check.endsAt, node.clock.advanced(by: node.interval))
    for key in check.waiting {
      guard let slot = node.members.slot(of: key) else { continue }
      node.ping(slot, check.sequence)
      if check.usesStreams { pingByStream(slot, until: check.endsAt, &node) }
    }
    // Every second attempt also uses streams, in case only UDP is failing.
    damping.check?.usesStreams = !check.usesStreams
  }

  /// Opens one of a check's own streams, because a member that was never asked would seem silent.
  private func pingByStream(_ slot: Int, until deadline: Instant, _ node: inout LocalNode) {
    let asked = node.streams.filter { $0.owner == .damping }.map(\.peer)
    guard asked.count < node.configuration.verificationLimit,
      !asked.contains(node.members.key(inSlot: slot))
    else { return }
    node.open(.ping, to: slot, for: .damping, deadline: deadline)
  }

  /// Returns a few random live members, or down members if no peer is live.
  private func randomPeersToCheck(_ node: inout LocalNode) -> [MemberKey] {
    let count = node.configuration.verificationLimit
    if let failed = damping.failedCheck, node.livePeerCount > count {
      // Two independent samples could both hit an unreachable minority.
      let candidates = node.randomLiveMembers(2 * count).map(node.members.key(inSlot:))
      return Array(failed.followUp(among: candidates).filter(node.members.isLive).prefix(count))
    }
    let live = node.randomLiveMembers(count)
    guard live.isEmpty else { return live.map { node.members.key(inSlot: $0) } }
    var down = node.members.departed.filter(node.members.isDown)
    node.random.shuffle(&down)
    return down.prefix(count).map { node.members.key(inSlot: $0) }
  }

  /// Records a member's direct answer, by packet or by stream, for the current reachability check.
  mutating func recordAnswer(from peer: MemberKey, _ node: inout LocalNode) -> Refutation? {
    guard node.phase == .active, damping.check != nil else { return nil }
    damping.lastResponder = peer
    damping.check?.waiting.removeAll { $0 == peer }
    guard damping.check?.hasPassed == true, damping.recordSuccess(now: node.clock) else {
      return nil
    }
    return endDamping(&node)
  }

  private mutating func endDamping(_ node: inout LocalNode) -> Refutation? {
    let wasActive = damping.isActive
    damping.end()
    guard wasActive else { return nil }
    node.emit(.damped(false))
    guard damping.incarnation >= node.members.status(node.slot).incarnation else { return nil }
    return refute(damping.incarnation, isDown: true, &node)
  }

  /// Returns the earliest time at which flap damping lets this node suspect a member.
  ///
  /// A damped node suspects members only rarely, because its own network is unreliable. The limit
  /// is lifted if it has heard from no peer for a long time, as it may be the only node left.
  func nextSuspicionTime(_ node: LocalNode) -> Instant {
    let isAlone =
      node.clock.since(lastPacketAt) >= 3 * FlapDamping.checkDelay * node.interval
    return damping.isActive && !isAlone ? damping.nextSuspicionAt : .zero
  }
}
