// Says where the node stands in its cluster.
extension Engine {
  package func connectivity(now: Instant) -> Connectivity {
    guard !joins.joining.search.isActive else { return .searching }
    guard !node.configuration.stopsInMinority else { return hasStopped ? .minority : .connected }
    let isRecent = minority.hasRecentLoss(now: now, interval: node.interval)
    return minority.isInMinority && isRecent ? .minority : .connected
  }

  /// Whether no peer is live, although the seeds or the lost members may run.
  package var missesPeers: Bool {
    node.livePeerCount == 0 && (isSeeking || minority.lossCount > 0)
  }

  /// The same, except for the survivor of a pair, whose messages must go on.
  var isCutOff: Bool { node.livePeerCount == 0 && (isSeeking || minority.isInMinority) }

  /// Whether the members that have fallen silent may take themselves for the cluster.
  package var isOutweighed: Bool { minority.isOutweighed }

  private var isSeeking: Bool { isInFirstContact || joins.joining.search.isActive }

  /// Why the node still searches; nil if it doesn't.
  package var searchObstacle: SearchObstacle? {
    joins.joining.search.obstacle(joins.joining.seeds, node)
  }

  /// Announces that this node runs only for one command, so that it neither counts nor votes.
  package mutating func becomeVisitor(now: Instant) {
    _ = try? setReserved(ReservedKeys.visitor, [], now: now)
  }

  /// Whether a node with `stopsInMinority` hears fewer than half of the members, or none hears it.
  private var hasStopped: Bool {
    node.configuration.stopsInMinority && (minority.isInMinority || detector.muteCheck.isMute)
  }

  var isolation: Isolation? {
    guard !hasStopped else { return .blocked }
    return joins.joining.search.isolation(joins.joining.seeds, isStarting: isInFirstContact, node)
  }

  /// Handles a member that is no longer live; it `hasEnded` if it left or its exit is confirmed.
  mutating func handleDeparture(of key: MemberKey, hasEnded: Bool) {
    // A scale-down may kill members in their drain period.
    if !hasEnded, !liveness.showsExit(of: key), let slot = node.members.slot(of: key),
      node.isResident(slot)
    {
      minority.recordLoss(inSlot: slot, node)
    } else {
      minority.recordEnd(of: key)
    }
    if let slot = node.members.slot(of: key), node.members.isDown(slot) {
      recordCrash(inSlot: slot)
    }
    reviewConnectivity()
    locks.handleDeparture(of: key, hasEnded: hasEnded, &node)
  }

  mutating func reviewConnectivity() {
    let wasInMinority = minority.isInMinority
    // Other members' votes can tell of an exit that this node has missed.
    let records = locks.voting.records
    for key in records.voters where records.hasEnded(key) { minority.recordEnd(of: key) }
    let goesOn = locks.voting.isActive(now: node.clock) && !node.configuration.stopsInMinority
    minority.review(founder: locks.voting.canvass.founder, goesOn: goesOn, node)
    locks.voting.canvass.isInMinority = minority.isOutweighed
    guard minority.isInMinority != wasInMinority, node.configuration.stopsInMinority else { return }
    let (live, all) = (minority.liveCount, minority.liveCount + minority.lossCount)
    node.emit(.detail(wasInMinority ? .regainedContact : .minority(answers: live, members: all)))
    node.emit(.peerChanged(node.id))
  }
}
