// Chooses the relays for indirect probes. A probe request also alerts the silent member's other
// observers.
extension FailureDetector {
  /// Returns the slots of the relays to ask for an indirect probe of a silent member.
  ///
  /// The relay that last reached the member comes first. With round-robin heartbeats the member's
  /// other observers follow, once per probe. Then come recently heard members, and finally random
  /// ones.
  ///
  /// Returns no relays while three or more members are being probed, or in the first round of an
  /// inherited probe.
  func relays(for observation: Observation, _ node: inout LocalNode) -> [Int] {
    let count = node.configuration.relayCount
    guard !isProbing(atLeast: 3), let probe = observation.probe,
      probe.round > 1 || !probe.isInherited, count > 0
    else { return [] }
    let alertsObservers =
      observation.schedule.isRoundRobin && (probe.round == 1 || probe.isInherited)
    let preferred =
      (observation.relay.map { [$0] } ?? []) + (alertsObservers ? observation.otherObservers : [])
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
    // Members are sorted by a hash, so consecutive members from a random start are a random sample.
    let liveCount = node.members.liveCount
    let start = node.random.index(liveCount)
    for rank in start..<start + liveCount {
      guard chosen.count < count else { break }
      consider(node.members.slot(atLiveRank: rank % liveCount))
    }
    return chosen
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
