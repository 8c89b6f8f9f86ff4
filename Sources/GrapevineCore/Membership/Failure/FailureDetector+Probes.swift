// Decides when a silent member is pinged and probed, and handles the answers.
extension FailureDetector {
  /// Records that a packet arrived directly from a member.
  mutating func recordHeard(
    _ key: MemberKey,
    isScheduled: Bool = false,
    _ node: inout LocalNode
  ) {
    guard let slot = node.members.slot(of: key) else { return }
    lastPacketAt = node.clock
    suspicionsDeferredUntil = nil
    node.members.recordHeard(slot, at: node.clock)
    guard let index = observations.index(of: key) else { return }
    if isScheduled {
      observations[index].schedule.recordArrival(at: node.clock)
      observations[index].pings.recordHeartbeat()
    }
    markAlive(index, &node)
  }

  /// Records direct or indirect proof that an observed member is alive, and resets its deadlines.
  mutating func markAlive(_ index: Int, _ node: inout LocalNode) {
    observations[index].heardAt = node.clock
    observations[index].isInherited = false
    observations[index].probe = nil
    if observations[index].isSuspected { return }
    let penalty =
      node.clock < observations[index].flapPenaltyEndsAt ? observations[index].flapPenalty : 1
    let phi = node.configuration.suspicionThreshold * health.multiplier * penalty
    let deadlines = observations[index].schedule.deadlines(heardAt: node.clock, phi: phi)
    // Stalls raise the threshold, which must not come on top of the long grace period.
    let latest: Instant =
      comebacks.keepsStalling(observations[index].key, now: node.clock)
      ? node.clock.advanced(by: (node.configuration.observerCount + 2) * node.interval) : .never
    observations[index].dueAt = min(deadlines.ping, latest)
    observations[index].probeAt = min(deadlines.probe, latest)
  }

  /// Handles a pause or overload of this process, so that other members don't appear to have been
  /// silent during that time.
  mutating func handlePause(
    lateness: TimeAmount,
    since lastRunAt: Instant,
    _ node: inout LocalNode
  ) {
    health.recordPause(interval: node.interval, now: node.clock)
    timedPing = TimedPing()
    guard lateness >= node.interval else { return }
    node.metrics.pauses += 1
    node.emit(.wasPaused(Duration(lateness)))
    lastPacketAt = node.clock
    // Shift all timers by the time since the process last ran, as if the pause had not happened.
    let length = node.clock.since(lastRunAt)
    node.members.shiftHeardTimes(by: length)
    for index in observations.indices {
      observations[index].schedule.skipGap()
      markAlive(index, &node)
    }
    suspicions.shift(by: length)
    challenges.shift(by: length)
    muteCheck.shift(by: length)
    exits.removeAll(&node.streams)
  }

  /// Restarts all silence timers and grace periods after this node was declared down or stalled.
  ///
  /// The node was probably cut off, so the silence it measured says nothing about other members.
  mutating func resetSilenceTimers(_ node: inout LocalNode) {
    for index in observations.indices { markAlive(index, &node) }
    for index in suspicions.indices {
      suspicions[index].restart(at: node.clock, pingAt: Self.nextPingTime(node))
      suspicions[index].dueAt = node.clock.advanced(by: Self.grace(node))
    }
    suspicions.recomputeBounds()
  }

  // MARK: Probes

  /// Takes the next step for an overdue member: pings it, probes it, or suspects it.
  ///
  /// Returns the member's key if there is a new suspicion to push.
  mutating func advanceProbe(_ index: Int, _ node: inout LocalNode) -> MemberKey? {
    guard observations[index].dueAt <= node.clock else { return nil }
    guard node.phase == .active, !observations[index].isSuspected,
      let slot = node.members.slot(of: observations[index].key), node.members.isLive(slot)
    else {
      observations[index].probe = nil
      observations[index].dueAt = .never
      return nil
    }
    guard !Mutation.suspectWithoutProbe.isEnabled else { return suspect(index, slot, &node) }
    guard let probe = observations[index].probe else {
      // The member may list other members, and contacts alone may never compare the two lists.
      if node.prefersContacts { node.connections.extraPeer = observations[index].key }
      // While dials are slow, the connections of an indirect probe would slow them further.
      let probeAt = observations[index].probeAt.advanced(by: node.delayAllowance)
      if node.clock < probeAt {
        // Any packet from the member counts as an answer.
        node.ping(slot, node.nextSequence())
        observations[index].pings.recordPing(now: node.clock, interval: node.interval)
        observations[index].dueAt = min(node.clock.advanced(by: node.responseTimeout.half), probeAt)
      } else {
        beginProbing(index, slot, &node)
      }
      return nil
    }
    guard probe.round > 1 else {
      beginSecondRound(index, slot, probe, &node)
      return nil
    }
    guard node.members.status(slot).suspectedBy.count < 2 else {
      // Two observers already suspect the member, which is enough. Wait for the outcome.
      observations[index].probe = nil
      observations[index].dueAt = node.clock.advanced(by: Self.grace(node))
      return nil
    }
    let allowedAt = suspicionAllowedAt(probe, observations[index], &node)
    guard node.clock >= allowedAt else {
      observations[index].dueAt = allowedAt
      return nil
    }
    return suspect(index, slot, &node)
  }

  /// Returns whether at least `count` members are being probed.
  func isProbing(atLeast count: Int) -> Bool {
    var remaining = count
    for observation in observations where observation.probe != nil {
      remaining -= 1
      if remaining <= 0 { return true }
    }
    return false
  }

  private mutating func beginProbing(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    guard !isProbing(atLeast: node.configuration.verificationLimit) else {
      observations[index].dueAt = node.clock.advanced(by: node.interval.quarter)
      return
    }
    let first = Observation.Probe(
      sequence: node.expectAck(for: .probe),
      startedAt: node.clock,
      isInherited: observations[index].isInherited
    )
    guard sendProbe(index, slot, first, &node) else { return }
    node.metrics.suspicions += 1
    observations[index].dueAt = node.clock.advanced(by: node.responseTimeout.half)
    guard !observations[index].isInherited else { return }
    probeByStream(index, slot, &node)
    if observations[index].schedule.isRoundRobin { checkConnectivity(excluding: slot, &node) }
  }

  /// Pings a recently heard peer to check that this node can receive packets at all.
  ///
  /// With round-robin heartbeats, two intervals without a packet don't prove that the node is cut
  /// off.
  private func checkConnectivity(excluding slot: Int, _ node: inout LocalNode) {
    guard node.clock.since(lastPacketAt) >= node.interval.half, !isProbing(atLeast: 2),
      let peer = node.members.recentlyHeard(since: .zero).last(where: { $0 != slot })
    else { return }
    node.ping(peer, node.nextSequence())
  }

  private mutating func beginSecondRound(
    _ index: Int,
    _ slot: Int,
    _ first: Observation.Probe,
    _ node: inout LocalNode
  ) {
    var second = first
    second.round = 2
    guard sendProbe(index, slot, second, &node) else { return }
    observations[index].dueAt = max(
      first.startedAt.advanced(by: node.responseTimeout),
      node.clock.advanced(by: .nanoseconds(1))
    )
    if first.isInherited { probeByStream(index, slot, &node) }
    if massFailureStart(node.members) != nil { rings.recordMemberLoss(node) }
  }

  private mutating func probeByStream(_ index: Int, _ slot: Int, _ node: inout LocalNode) {
    guard node.streams.outboundCount < node.configuration.outboundStreamLimit else { return }
    // Without packets, only this stream can show that the member was down because of its distance.
    let isUnheard = comebacks.isUnheard(observations[index].key, node.members)
    let longest = isUnheard ? LocalNode.roundTripLimit * node.interval : .zero
    let deadline = node.clock.advanced(by: max(node.responseTimeout, longest))
    let stream = node.open(.ping, to: slot, for: .probe, deadline: deadline)
    observations[index].probe?.stream = stream
  }

  /// Pings a silent member directly and through relays.
  ///
  /// If the ping can't be queued, this schedules a retry and returns false. A member must not be
  /// suspected for missing a ping that was never sent.
  private mutating func sendProbe(
    _ index: Int,
    _ slot: Int,
    _ probe: Observation.Probe,
    _ node: inout LocalNode
  ) -> Bool {
    guard node.ping(slot, probe.sequence) else {
      observations[index].dueAt = node.clock.advanced(by: node.interval.quarter)
      return false
    }
    observations[index].probe = probe
    observations[index].pings.recordPing(now: node.clock, interval: node.interval)
    for relay in relays(for: observations[index], &node) {
      node.requestPing(of: observations[index].key, via: relay, probe.sequence)
    }
    return true
  }

  // MARK: Answers

  mutating func countAck(from peer: MemberKey) {
    if let index = observations.index(of: peer) { observations[index].pings.recordAck() }
  }

  /// Handles an ack to a probe, from the member itself or from a relay.
  mutating func handleAck(_ ack: Ping, from peer: MemberKey, _ node: inout LocalNode) {
    guard let index = observations.index(of: ack.target),
      let probe = observations[index].probe,
      probe.sequence == ack.sequence
    else {
      if peer == ack.target { measureRoundTrip(to: peer, &node) }
      return
    }
    if peer == ack.target {
      if probe.round == 1 {
        node.recordRoundTrip(node.clock.since(probe.startedAt), to: peer)
      } else {
        measureRoundTrip(to: peer, &node)
      }
      observations[index].relay = nil
    } else {
      node.metrics.relayAnswers += 1
      observations[index].relay = peer
      node.connections.lastRelay = peer
    }
    markAlive(index, &node)
  }

  private mutating func measureRoundTrip(to peer: MemberKey, _ node: inout LocalNode) {
    guard node.phase == .active, let slot = node.members.slot(of: peer) else { return }
    timedPing.send(to: slot, &node)
  }

  /// Gives probes and the ``MuteCheck`` more time if a stream connects too slowly for an answer.
  ///
  /// It counts only while the probe has no ack, or the check is overdue. Otherwise a slow
  /// connection only shows that TCP has repeated a lost packet.
  func recordConnection(_ session: StreamSession, _ node: inout LocalNode) {
    let isUnanswered =
      session.owner == .muteCheck
      ? muteCheck.isOverdue(node)
      : observations.contains { $0.probe?.stream == session.id }
    guard isUnanswered, !node.configuration.sendsOverConnections else { return }
    let elapsed = node.clock.since(session.progressAt)
    if 3 * elapsed > node.responseTimeout { node.pingTimes.record(elapsed, now: node.clock) }
    guard session.owner == .probe else { return }
    node.streams.keep(session.id, until: session.progressAt.advanced(by: node.responseTimeout))
  }

  /// Handles a probe answer that arrived over a stream, and returns whether to sync with the member
  /// over a stream too.
  ///
  /// Without the member's heartbeats, only a sync can reveal that the two nodes' states differ.
  mutating func handleStreamAnswer(
    on stream: StreamID,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) -> Bool {
    guard let index = observations.firstIndex(where: { $0.probe?.stream == stream }),
      observations[index].key == peer
    else { return false }
    node.metrics.streamAnswers += 1
    streamAnswerAt = node.clock
    // Count the answer like a packet. The member is alive and could confirm suspicions, so this
    // node is not the last survivor.
    recordHeard(peer, &node)
    if observations[index].pings.recordStreamAnswer(), let slot = node.members.slot(of: peer) {
      node.emit(.answersByStreamOnly(node.members.id(inSlot: slot)))
    }
    return true
  }
}
