// Decides when a member that answers no probe becomes a suspect, and pings suspects so that they
// can refute.
extension FailureDetector {
  /// How many intervals this node remembers that a member answered only over a stream.
  ///
  /// During that time, each probe also waits for the result of its stream.
  private static let streamAnswerLifetime = 60

  /// Returns the earliest time at which this node may suspect a probed member.
  ///
  /// The node waits while it is running late, and waits longer if it hears from no peer at all.
  /// Observers after the first two add a short delay, because two suspicions are enough.
  mutating func suspicionAllowedAt(
    _ probe: Observation.Probe,
    _ observation: Observation,
    _ node: inout LocalNode
  ) -> Instant {
    guard node.clock >= health.healthyAt else { return health.healthyAt }
    if node.clock.since(lastPacketAt) >= 2 * node.interval {
      // This node may be cut off itself, so all suspicions share one delay.
      let deferredUntil = suspicionsDeferredUntil ?? node.clock.advanced(by: 2 * node.interval)
      suspicionsDeferredUntil = deferredUntil
      guard node.clock >= deferredUntil else { return deferredUntil }
    }
    let rankDelay = observation.rank < 2 ? .zero : node.interval.eighth
    var allowedAt = max(node.clock, probe.startedAt.advanced(by: node.responseTimeout + rankDelay))
    if !probe.isInherited {
      // If another observer triggered this probe, wait until this node has missed a heartbeat too.
      allowedAt = max(allowedAt, observation.schedule.overdueAt(heardAt: observation.heardAt))
    }
    guard let session = probe.stream.flatMap({ node.streams.find($0) }),
      awaitsStream(observation, node)
    else { return allowedAt }
    return max(allowedAt, session.deadline)
  }

  /// Returns whether a probe waits for its stream, even if that ends after the probe's timeout.
  ///
  /// It does if packets may be blocked.
  private func awaitsStream(_ observation: Observation, _ node: borrowing LocalNode) -> Bool {
    let lifetime = Self.streamAnswerLifetime * node.interval
    if let streamAnswerAt, node.clock.since(streamAnswerAt) < lifetime { return true }
    return comebacks.isUnheard(observation.key, node.members)
  }

  /// Suspects an observed member, and returns its key if that changed its status.
  mutating func suspect(_ index: Int, _ slot: Int, _ node: inout LocalNode) -> MemberKey? {
    let key = observations[index].key
    let own = node.key
    let before = node.members.status(slot)
    observations[index].probe = nil
    observations[index].isSuspected = true
    observations[index].dueAt = .never
    node.metrics.accusationsOut += 1
    node.members.update(slot) { $0.status.suspect(by: own) }
    node.pingWithStatus(slot)
    guard node.members.status(slot) != before else { return nil }
    handleStatusChange(slot, before: before, &node)
    return key
  }

  /// Suspects a random observed member if fault injection says so; see ``InjectedFaults``.
  mutating func injectSuspicion(_ node: inout LocalNode) -> MemberKey? {
    guard !observations.isEmpty, node.injectedFaults.fires(at: .spuriousSuspicion) else {
      return nil
    }
    let index = node.random.index(observations.count)
    guard !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else { return nil }
    return suspect(index, slot, &node)
  }

  /// Updates suspicions, rings and observations after a member's status changed.
  ///
  /// `before` is nil for a new member.
  mutating func handleStatusChange(_ slot: Int, before: MemberStatus?, _ node: inout LocalNode) {
    guard before != nil || node.members.isSuspected(slot) else { return }
    let key = node.members.key(inSlot: slot)
    let after = node.members.status(slot)
    let isLive = after.state == .alive
    if isLive, !after.suspectedBy.isEmpty {
      recordSuspicion(of: key, after, &node)
    } else {
      endSuspicion(of: key, &node)
    }
    guard let before else { return }
    if node.outbox.reportsDetails { node.emitSuspicionChange(of: slot, before: before) }
    if after.incarnation > before.incarnation {
      challenges.handleNewIncarnation(after.incarnation, of: key, &node)
      if isLive { comebacks.recordRefutation(by: key, wasDown: before.state == .down, node) }
    }
    let wasOnRings = before.state == .alive && before.suspectedBy.isEmpty
    let isOnRings = isLive && after.suspectedBy.isEmpty
    if wasOnRings != isOnRings || (before.state == .alive) != isLive {
      handleRingChange(by: key, isLoss: wasOnRings, &node)
    }
    guard let index = observations.index(of: key) else { return }
    if after.incarnation > before.incarnation { handleRefutation(index, &node) }
  }

  mutating func endSuspicion(of key: MemberKey, _ node: inout LocalNode) {
    suspicions.remove(key)
    exits.remove(key, &node.streams)
  }

  private mutating func recordSuspicion(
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
          firstSuspectedAt: node.clock,
          dueAt: .never,
          nextPingAt: Self.nextPingTime(node)
        )
      )
    }
    if status.suspectedBy.count > 1, suspicions[index].secondSuspectedAt == nil {
      suspicions[index].secondSuspectedAt = node.clock
      suspicions[index].nextPingAt = min(suspicions[index].nextPingAt, Self.nextPingTime(node))
    }
    suspicions[index].dueAt = Self.evaluationTime(
      max(
        suspicions[index].graceStart.advanced(by: Self.grace(node)),
        node.clock.advanced(by: .nanoseconds(1))
      ),
      interval: node.interval
    )
  }

  /// Handles a refutation by an observed member, and doubles the flap penalty if this node had
  /// suspected that member.
  private mutating func handleRefutation(_ index: Int, _ node: inout LocalNode) {
    if observations[index].isSuspected {
      let penalty =
        node.clock < observations[index].flapPenaltyEndsAt ? observations[index].flapPenalty : 1
      observations[index].flapPenalty = min(2 * penalty, Observation.flapPenaltyLimit)
      observations[index].flapPenaltyEndsAt = node.clock.advanced(
        by: node.interval * node.configuration.flapPenaltySpan
      )
    }
    observations[index].isSuspected = false
    markAlive(index, &node)
  }

  /// Pings suspects with their status, so that a live suspect answers with a refutation.
  ///
  /// Refutations are also pushed, but a push may be lost, and the member may not even know that it
  /// is suspected. Every node therefore pings the suspect itself.
  mutating func pingSuspects(_ node: inout LocalNode) {
    guard suspicions.nextPingAt <= node.clock else { return }
    let nextStep = Self.evaluationTime(
      node.clock.advanced(by: .nanoseconds(1)),
      interval: node.interval
    )
    let due = suspicions.nextPingBatch(now: node.clock, nextBatchAt: nextStep) {
      Self.nextPingTime(after: node.clock.since($0.graceStart), node)
    }
    guard node.phase == .active else { return }
    for index in due {
      guard let slot = node.members.slot(of: suspicions[index].key), node.pingWithStatus(slot)
      else {
        continue
      }
      if suspicions[index].firstPingedAt == nil { suspicions[index].firstPingedAt = node.clock }
    }
  }

  /// Returns when to ping a suspect next, given the `age` of its grace period.
  ///
  /// The first ping leaves at about the time a pushed refutation would have arrived. Five more
  /// follow within the grace period, so that heavy loss rarely takes all. Then the delay doubles.
  static func nextPingTime(after age: TimeAmount = .zero, _ node: LocalNode) -> Instant {
    let step = grace(node).eighth
    let delay = age == .zero ? 2 * step : age < 7 * step ? step : age
    return evaluationTime(node.clock.advanced(by: delay), interval: node.interval)
  }
}
