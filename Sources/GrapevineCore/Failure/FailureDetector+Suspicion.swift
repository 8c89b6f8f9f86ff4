// Suspicion: a member that answers no probe has to refute.
extension FailureDetector {
  /// The intervals for which a member that answered by stream alone is kept in mind.
  private static let streamMemory: UInt64 = 60

  /// When this node may suspect a member: not while it runs late, and later when it hears nobody.
  ///
  /// From the third place on an observer waits a moment: the first two are enough.
  mutating func suspicionAllowedAt(
    _ verification: Observation.Verification,
    _ observation: Observation,
    _ node: inout LocalNode
  ) -> Instant {
    guard node.clock >= health.calmAt else { return health.calmAt }
    let suspectsAt = suspectsAt(node)
    guard node.clock >= suspectsAt else { return suspectsAt }
    if node.clock.since(heardAnyAt) >= 2 * node.interval {
      // The same time for all of them: it is one silence.
      let excusedUntil = silenceExcusedUntil ?? node.clock.advanced(by: 2 * node.interval)
      silenceExcusedUntil = excusedUntil
      guard node.clock >= excusedUntil else { return excusedUntil }
    }
    let turn = observation.rank < 2 ? 0 : node.interval / 8
    var allowedAt = max(node.clock, verification.startedAt.advanced(by: node.patience + turn))
    if !verification.isInherited {
      // One that was alerted waits until it has missed a heartbeat itself.
      allowedAt = max(allowedAt, observation.rhythm.overdueAt(heardAt: observation.heardAt))
    }
    // Where packets have failed to reach a member that lives, the stream's answer is waited for.
    guard let streamAnswerAt,
      node.clock.since(streamAnswerAt) < Self.streamMemory * node.interval,
      let session = verification.stream.flatMap({ node.streams.find($0) })
    else { return allowedAt }
    return max(allowedAt, session.deadline)
  }

  /// Suspects an observed member; returns it if that is new.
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

  /// See ``Quirks``.
  mutating func suspectForNoReason(_ node: inout LocalNode) -> MemberKey? {
    guard !observations.isEmpty, node.quirks.act(at: .hastyAccusation) else { return nil }
    let index = node.random.index(observations.count)
    guard !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else { return nil }
    return suspect(index, slot, &node)
  }

  /// Keeps suspicions, rings and observation in step with a status that has changed, or is that of
  /// a newcomer.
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

  /// An observed member has refuted: if this node suspected it, it is slower to do so again.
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

  /// Tells suspected members what is held of them: one that lives answers with its refutation.
  ///
  /// That is pushed to all, too, but a push may be lost, and the member may not even have heard
  /// that it is suspected. So each node asks for itself.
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

  /// When a member is asked next whose grace began `age` ago: three times within the grace, the
  /// first when a pushed refutation would have come, and ever less often after it.
  static func timeToAsk(after age: UInt64 = 0, _ node: LocalNode) -> Instant {
    let pause = grace(node) / 4
    return timeToJudge(node.clock.advanced(by: age < 3 * pause ? pause : age), node)
  }
}
