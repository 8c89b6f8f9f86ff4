// Decides when a member that answers no probe becomes a suspect, and pings suspects so that they
// can refute.
extension FailureDetector {
  /// For how many intervals after a stream-only answer probes also wait for their stream.
  private static let streamMemory: UInt64 = 60

  /// Returns the earliest time at which this node may suspect a probed member.
  ///
  /// The node waits while it is running late, and waits longer if it hears from no peer at all.
  /// Observers after the first two add a short delay, because two suspicions are enough.
  mutating func suspicionAllowedAt(
    _ verification: Observation.Verification,
    _ observation: Observation,
    _ node: inout LocalNode
  ) -> Instant {
    guard node.clock >= health.calmAt else { return health.calmAt }
    let suspectsAt = suspectsAt(node)
    guard node.clock >= suspectsAt else { return suspectsAt }
    if node.clock.since(heardAnyAt) >= 2 * node.interval {
      // This node may be cut off itself, so all suspicions share one delay.
      let excusedUntil = silenceExcusedUntil ?? node.clock.advanced(by: 2 * node.interval)
      silenceExcusedUntil = excusedUntil
      guard node.clock >= excusedUntil else { return excusedUntil }
    }
    let turn = observation.rank < 2 ? 0 : node.interval / 8
    var allowedAt = max(node.clock, verification.startedAt.advanced(by: node.patience + turn))
    if !verification.isInherited {
      // An observer that was alerted by another one waits until it has missed a heartbeat itself.
      allowedAt = max(allowedAt, observation.rhythm.overdueAt(heardAt: observation.heardAt))
    }
    // If packets recently failed to reach a live member, wait for the probe's stream as well.
    guard let streamAnswerAt,
      node.clock.since(streamAnswerAt) < Self.streamMemory * node.interval,
      let session = verification.stream.flatMap({ node.streams.find($0) })
    else { return allowedAt }
    return max(allowedAt, session.deadline)
  }

  /// Suspects an observed member, and returns its key if that changed its status.
  mutating func suspect(_ index: Int, _ slot: Int, _ node: inout LocalNode) -> MemberKey? {
    let key = observations[index].key
    let own = node.key
    let before = node.members.status(slot)
    observations[index].verification = nil
    observations[index].isSuspected = true
    observations[index].dueAt = .never
    node.metrics.accusationsOut += 1
    damping.suspectsAt = node.clock.advanced(
      by: UInt64(FlapDamping.suspicionPause) * node.interval
    )
    node.members.update(slot) { $0.status.suspect(by: own) }
    node.confront(slot)
    guard node.members.status(slot) != before else { return nil }
    note(slot, before: before, &node)
    return key
  }

  /// Suspects a random observed member if fault injection says so; see ``InjectedFaults``.
  mutating func suspectForNoReason(_ node: inout LocalNode) -> MemberKey? {
    guard !observations.isEmpty, node.quirks.act(at: .hastyAccusation) else { return nil }
    let index = node.random.index(observations.count)
    guard !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else { return nil }
    return suspect(index, slot, &node)
  }

  /// Updates suspicions, rings and observations after a member's status changed.
  ///
  /// `before` is nil for a new member.
  mutating func note(_ slot: Int, before: MemberStatus?, _ node: inout LocalNode) {
    guard before != nil || node.members.isSuspected(slot) else { return }
    let key = node.members.key(inSlot: slot)
    let after = node.members.status(slot)
    let isLive = after.verdict == .alive
    if isLive, !after.suspectedBy.isEmpty {
      noteSuspicion(of: key, after, &node)
    } else {
      endSuspicion(of: key, &node)
    }
    guard let before else { return }
    if node.outbox.reportsDetails { node.tellSuspicion(of: slot, before: before) }
    if after.incarnation > before.incarnation {
      challenges.noteIncarnation(after.incarnation, of: key, &node)
    }
    let wasOnRings = before.verdict == .alive && before.suspectedBy.isEmpty
    let isOnRings = isLive && after.suspectedBy.isEmpty
    if wasOnRings != isOnRings || (before.verdict == .alive) != isLive {
      noteRingChange(by: key, isLoss: wasOnRings, &node)
    }
    guard let index = observations.index(of: key) else { return }
    if after.incarnation > before.incarnation { noteRefutation(index, &node) }
  }

  mutating func endSuspicion(of key: MemberKey, _ node: inout LocalNode) {
    suspicions.remove(key)
    exits.remove(key, &node)
  }

  private mutating func noteSuspicion(
    of key: MemberKey,
    _ status: MemberStatus,
    _ node: inout LocalNode
  ) {
    let index: Int
    if let known = suspicions.index(of: key),
      suspicions[known].incarnation == status.incarnation
    {
      index = known
    } else {
      endSuspicion(of: key, &node)
      index = suspicions.append(
        Suspicion(
          key: key,
          incarnation: status.incarnation,
          firstAt: node.clock,
          dueAt: .never,
          askAt: Self.timeToAsk(node)
        )
      )
    }
    if status.suspectedBy.count > 1, suspicions[index].secondAt == nil {
      suspicions[index].secondAt = node.clock
      suspicions[index].askAt = min(suspicions[index].askAt, Self.timeToAsk(node))
    }
    suspicions[index].dueAt = Self.timeToJudge(
      max(suspicions[index].since.advanced(by: Self.grace(node)), node.clock.advanced(by: 1)),
      node
    )
  }

  /// Handles a refutation by an observed member, doubling its flap penalty if this node suspected
  /// it.
  private mutating func noteRefutation(_ index: Int, _ node: inout LocalNode) {
    if observations[index].isSuspected {
      let former =
        node.clock < observations[index].cautionEndsAt ? observations[index].caution : 1
      observations[index].caution = min(2 * former, Observation.cautionLimit)
      observations[index].cautionEndsAt = node.clock.advanced(
        by: node.interval.multipliedClamping(node.configuration.cautionSpan)
      )
    }
    observations[index].isSuspected = false
    noteLife(index, &node)
  }

  /// Pings suspects with their status, so that a live one answers with its refutation.
  ///
  /// Refutations are also pushed, but a push may be lost, and the member may not even know that it
  /// is suspected. Every node therefore pings the suspect itself.
  mutating func askSuspected(_ node: inout LocalNode) {
    guard suspicions.askAt <= node.clock else { return }
    let nextStep = Self.timeToJudge(node.clock.advanced(by: 1), node)
    let turns = suspicions.takeTurns(now: node.clock, othersAt: nextStep) {
      Self.timeToAsk(after: node.clock.since($0.since), node)
    }
    guard node.phase == .active else { return }
    for index in turns {
      guard let slot = node.members.slot(of: suspicions[index].key), node.confront(slot) else {
        continue
      }
      if suspicions[index].askedAt == nil { suspicions[index].askedAt = node.clock }
    }
  }

  /// Returns when to ping a suspect next, given the `age` of its grace period.
  ///
  /// There are three pings within the grace period, the first at about the time a pushed refutation
  /// would have arrived. After that the delay grows exponentially.
  static func timeToAsk(after age: UInt64 = 0, _ node: LocalNode) -> Instant {
    let pause = grace(node) / 4
    return timeToJudge(node.clock.advanced(by: age < 3 * pause ? pause : age), node)
  }
}
