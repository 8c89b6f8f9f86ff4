// Who else is asked about a silent member, and how its observers alert each other by that.
extension FailureDetector {
  /// Who is asked to ping a silent member: the one that reached it last, its other observers once
  /// if they hear it in turn, then random members, those first that were heard of lately.
  ///
  /// None where many are silent, or while one whose observer was lost has not been pinged itself.
  func relays(for observation: Observation, _ node: inout LocalNode) -> [Int] {
    let count = node.configuration.relayCount
    guard !isProbing(3), let verification = observation.verification,
      verification.round > 1 || !verification.isInherited, count > 0
    else { return [] }
    let alerts =
      observation.rhythm.isInTurn && (verification.round == 1 || verification.isInherited)
    let known = (observation.relay.map { [$0] } ?? []) + (alerts ? observation.otherObservers : [])
    var heard = node.members.lastHeard(since: recently(node))
    node.random.shuffle(&heard)
    var chosen: [Int] = []
    func consider(_ slot: Int) {
      guard chosen.count < count, !chosen.contains(slot), node.members.isLive(slot),
        !node.members.isSuspected(slot), slot != node.slot,
        node.members.key(inSlot: slot) != observation.key
      else { return }
      chosen.append(slot)
    }
    for slot in known.compactMap(node.members.slot(of:)) + heard { consider(slot) }
    // Keys are hashes, so those that follow a random one are random, too.
    let liveCount = node.members.liveCount
    let start = node.random.index(liveCount)
    for rank in start..<start + liveCount {
      guard chosen.count < count else { break }
      consider(node.members.slot(atLiveRank: rank % liveCount))
    }
    return chosen
  }

  /// Probes a member that another of its observers probes, unless it was just heard here.
  ///
  /// Left alone, this node would begin only when its own turn has passed. It waits a moment: the
  /// member may answer the ping that this node has just relayed.
  mutating func noteProbe(of key: MemberKey, by peer: MemberKey, _ node: inout LocalNode) {
    guard let index = observations.index(of: key), observations[index].awaitsTurn(node),
      observations[index].otherObservers.contains(peer)
    else { return }
    let soon = node.clock.advanced(by: node.interval / 32)
    observations[index].probe(at: min(soon, observations[index].probeAt))
  }
}
