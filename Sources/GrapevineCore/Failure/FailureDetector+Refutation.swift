// What this node says against those who suspect it or declare it down, and when it says nothing.
extension FailureDetector {
  /// What this node has refuted.
  enum Refutation: Sendable {
    case suspicion
    case verdict
  }

  /// Answers what is claimed against this node by a higher incarnation, unless that is damped: see
  /// ``FlapDamping``.
  mutating func refute(_ claimed: MemberStatus, _ node: inout LocalNode) -> Refutation? {
    let own = node.members.status(node.slot)
    guard node.phase == .active, claimed.incarnation >= own.incarnation,
      claimed.incarnation < .max, claimed != own, !PlantedFault.neverRefute.isPlanted,
      damping.permitsRefutation(of: claimed.incarnation, now: node.clock)
    else { return nil }
    return refute(claimed.incarnation, isDown: claimed.verdict == .down, &node)
  }

  private mutating func refute(
    _ incarnation: UInt64,
    isDown: Bool,
    _ node: inout LocalNode
  ) -> Refutation {
    node.members.update(node.slot) { $0.status = MemberStatus(incarnation: incarnation + 1) }
    node.metrics.refutations += 1
    if isDown { distrustSilence(&node) }
    return isDown ? .verdict : .suspicion
  }

  /// What this node says of itself to who claims something: that it is down as is claimed, while it
  /// doesn't refute that, so that those who hear it agree with the others.
  func answer(to claim: Section.Claim, _ node: LocalNode) -> Section.Claim {
    let own = node.members[node.slot].claim(now: node.clock)
    let isConceded =
      damping.isActive && node.phase == .active && claim.status.verdict == .down
      && claim.status.incarnation >= own.status.incarnation
    return isConceded ? claim : own
  }

  // MARK: Whether this node can be reached

  /// Says that a damped node is about to ask others again whether they hear it.
  func beginsCheckWhileDamped(_ node: LocalNode) -> Bool {
    damping.isActive && damping.dueAt <= node.clock && damping.check == nil
      && node.phase == .active
  }

  /// Asks some members whether they hear this node, when that is due.
  mutating func checkReachability(_ node: inout LocalNode) -> Refutation? {
    guard damping.dueAt <= node.clock else { return nil }
    guard node.phase == .active else {
      damping.end()
      return nil
    }
    guard let check = damping.check else { return beginCheck(&node) }
    guard node.clock >= check.endsAt else {
      ask(check, &node)
      return nil
    }
    let wasActive = damping.isActive
    damping.noteFailure(now: node.clock)
    if damping.isActive, !wasActive { node.tell(.damped(true)) }
    return nil
  }

  private mutating func beginCheck(_ node: inout LocalNode) -> Refutation? {
    // Where many are being lost, most may be gone.
    let asked =
      lossAt(node.members) == nil || damping.isActive ? Self.membersToAsk(&node) : []
    guard !asked.isEmpty else { return endDamping(&node) }
    let check = FlapDamping.Check(
      sequence: node.expectAck(for: .damping),
      endsAt: node.clock.advanced(
        by: max(node.patience, UInt64(FlapDamping.length) * node.interval)
      ),
      waiting: asked
    )
    damping.check = check
    ask(check, &node)
    if damping.isActive, let slot = damping.contact.flatMap({ node.members.slot(of: $0) }) {
      node.ping(slot, check.sequence)
    }
    return nil
  }

  private mutating func ask(_ check: FlapDamping.Check, _ node: inout LocalNode) {
    damping.dueAt = min(check.endsAt, node.clock.advanced(by: node.interval))
    for key in check.waiting {
      guard let slot = node.members.slot(of: key) else { continue }
      node.ping(slot, check.sequence)
      if check.hasStreams { _ = node.pingByStream(slot) }
    }
    // Who has not answered by the next time is asked by stream, too: packets alone may be lost.
    damping.check?.hasStreams = !check.hasStreams
  }

  /// Some members held alive; where there is none, some that are down.
  private static func membersToAsk(_ node: inout LocalNode) -> [MemberKey] {
    let count = node.configuration.verificationLimit
    let live = node.randomLiveMembers(count)
    guard live.isEmpty else { return live.map { node.members.key(inSlot: $0) } }
    var down = node.members.departed.filter(node.members.isDown)
    node.random.shuffle(&down)
    return down.prefix(count).map { node.members.key(inSlot: $0) }
  }

  /// Notes that a member has answered this node itself, by packet or by stream.
  mutating func noteAnswer(by peer: MemberKey, _ node: inout LocalNode) -> Refutation? {
    guard node.phase == .active, damping.check != nil else { return nil }
    damping.contact = peer
    damping.check?.waiting.removeAll { $0 == peer }
    guard damping.check?.isPassed == true, damping.noteSuccess(now: node.clock) else { return nil }
    return endDamping(&node)
  }

  private mutating func endDamping(_ node: inout LocalNode) -> Refutation? {
    let wasActive = damping.isActive
    damping.end()
    guard wasActive else { return nil }
    node.tell(.damped(false))
    guard damping.incarnation >= node.members.status(node.slot).incarnation else { return nil }
    return refute(damping.incarnation, isDown: true, &node)
  }

  /// When this node may suspect a member: seldom while it is damped, as who can't be reached is no
  /// good judge of others, unless there is nobody left who could be a better one.
  func suspectsAt(_ node: LocalNode) -> Instant {
    let isAlone =
      node.clock.since(heardAnyAt) >= UInt64(3 * FlapDamping.pause) * node.interval
    return damping.isActive && !isAlone ? damping.suspectsAt : .zero
  }
}
