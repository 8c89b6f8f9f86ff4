// Chooses the relays for indirect probes. A probe request also alerts the silent member's other
// observers.
extension FailureDetector {
  /// Returns the slots of the relays to ask for an indirect probe of a silent member.
  ///
  /// The relay that last reached the member comes first. With round-robin heartbeats the member's
  /// other observers follow, once per probe. Then come recently heard members, and finally random
  /// ones.
  ///
  /// Returns at most one relay while three or more members are being probed, or in the first round
  /// of an inherited probe or of a member that only a relay reaches.
  func relays(for observation: Observation, _ node: inout LocalNode) -> [Int] {
    guard let probe = observation.probe else { return [] }
    let known = observation.relay.map { [$0] } ?? node.provenRelays
    let isSparing =
      isProbing(atLeast: 3)
      || probe.round == 1 && (probe.isInherited || isOnlyRelayed(observation, node))
    guard !isSparing || probe.round > 1 || !known.isEmpty else { return [] }
    let count = min(node.configuration.relayCount, isSparing ? 1 : .max)
    let alertsObservers =
      !isSparing && observation.schedule.isRoundRobin && (probe.round == 1 || probe.isInherited)
    let preferred = known + (alertsObservers ? observation.otherObservers : [])
    var heard = node.members.recentlyHeard(since: recentCutoff(node))
    node.random.shuffle(&heard)
    var chosen: [Int] = []
    func consider(_ slot: Int) {
      guard chosen.count < count, !chosen.contains(slot), node.members.isLive(slot),
        !node.members.isSuspected(slot), slot != node.slot,
        node.members.key(inSlot: slot) != observation.key
      else { return }
      chosen.append(slot)
    }
    for slot in preferred.compactMap(node.members.slot(of:)) + heard { consider(slot) }
    guard !isSparing else { return chosen }
    // Members are sorted by a hash, so consecutive members from a random start are a random sample.
    let liveCount = node.members.liveCount
    let start = node.random.index(liveCount)
    for rank in start..<start + liveCount {
      guard chosen.count < count else { break }
      consider(node.members.slot(atLiveRank: rank % liveCount))
    }
    return chosen
  }

  /// Returns the relay for a push to a single member that this node reaches only through it.
  func detour(to arc: Arc, _ node: borrowing LocalNode) -> MemberKey? {
    guard arc.lower == arc.upper, let index = observations.index(of: arc.lower),
      isOnlyRelayed(observations[index], node)
    else { return nil }
    return observations[index].relay
  }

  /// Returns whether a relay has reached the member, which this node hasn't heard for a while.
  private func isOnlyRelayed(_ observation: Observation, _ node: borrowing LocalNode) -> Bool {
    guard observation.relay != nil, let slot = node.members.slot(of: observation.key) else {
      return false
    }
    return node.clock.since(node.members.heardAt(slot)) > 20 * node.interval
  }

  /// Schedules an early probe when another observer probes the same member, unless this node heard
  /// from that member recently.
  ///
  /// Without the early probe, this node would start only after its own round-robin turn. The probe
  /// is delayed briefly, because the member may answer the ping that this node has just relayed.
  mutating func handlePeerProbe(of key: MemberKey, by peer: MemberKey, _ node: inout LocalNode) {
    guard let index = observations.index(of: key), observations[index].isAwaitingTurn(node),
      observations[index].otherObservers.contains(peer)
    else { return }
    let soon = node.clock.advanced(by: node.interval / 32)
    observations[index].scheduleProbe(at: min(soon, observations[index].probeAt))
  }
}
