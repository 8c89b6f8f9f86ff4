// Tracks this node's observers and the members that it observes, as the observer rings change.
extension FailureDetector {
  /// Invalidates the cached rings if a member's entry or exit could affect this node.
  ///
  /// Only members near this node or near its observed members matter. In a cluster of thousands,
  /// that is a small fraction.
  mutating func handleRingChange(by key: MemberKey, isLoss: Bool = false, _ node: inout LocalNode) {
    guard
      rings.depends(on: key) || observations.index(of: key) != nil
        || massFailureStart(node.members) != nil
    else { return }
    rings.invalidate(&node)
    if isLoss { rings.recordMemberLoss(node) }
  }

  /// Returns the members that observe this node, recomputing the rings if necessary.
  mutating func currentObservers(_ node: inout LocalNode) -> [MemberKey] {
    if rings.observers == nil { updateRings(&node) }
    return rings.observers ?? []
  }

  /// Computes which members observe this node and which members it observes.
  mutating func updateRings(_ node: inout LocalNode) {
    var newRings = ObserverRings(
      table: node.members,
      ringCount: node.configuration.observerCount,
      ownSlot: node.slot
    )
    let isInherited = rings.hasLostObservers
    var heartbeatTargets: [Int]?
    let failureStart = massFailureStart(node.members)
    if failureStart != nil {
      heartbeatTargets = newRings.observers(of: node.slot)
      // During a mass failure, skip members that didn't answer the first round of their probe.
      for observation in observations where observation.probe?.round == 2 {
        if let slot = node.members.slot(of: observation.key) { newRings.remove(slot) }
      }
    }
    let assignment = newRings.neighborhood()
    rings = ObserverRingCache(
      observers: (heartbeatTargets ?? assignment.observers).map { node.members.key(inSlot: $0) },
      arcs: failureStart == nil ? assignment.reach : nil
    )
    node.connections.observers = rings.observers ?? []
    guard node.phase == .active else {
      observations = []
      return
    }
    updateObservations(assignment.observed, isInherited, &node)
    if let failureStart { probeSilentMembers(since: failureStart, node) }
  }

  /// Immediately probes observed members that have been silent since a mass failure began.
  ///
  /// This node doesn't wait for its round-robin turn, because there might be no other observer left
  /// to send an alert.
  private mutating func probeSilentMembers(since failureStart: Instant, _ node: LocalNode) {
    for index in observations.indices
    where observations[index].heardAt < failureStart && observations[index].isAwaitingTurn(node) {
      observations[index].isInherited = true
      observations[index].scheduleProbe(at: node.clock)
    }
  }

  private mutating func updateObservations(
    _ observed: [ObserverRings.Observed],
    _ isInherited: Bool,
    _ node: inout LocalNode
  ) {
    var previous = observations[...]
    var current: [Observation] = []
    for member in observed.sorted(by: { $0.key < $1.key }) {
      let key = member.key
      while let next = previous.first, next.key < key {
        if next.shouldKeep(node.members) { current.append(next) }
        previous.removeFirst()
      }
      var observation =
        previous.first?.key == key
        ? previous.removeFirst() : Observation(of: key, isInherited: isInherited, node)
      observation.setObservers(member.observers, rank: member.rank)
      current.append(observation)
    }
    observations = current + previous.filter { $0.shouldKeep(node.members) }
  }
}

extension Observation {
  /// Stores the member's observers and this node's rank among them.
  fileprivate mutating func setObservers(_ observers: [MemberKey], rank: Int) {
    if rank != self.rank || observers.count != otherObservers.count + 1 {
      schedule.restart(observerCount: observers.count)
    }
    self.rank = rank
    otherObservers = observers.filter { $0 != observers[rank] }
  }

  /// Returns whether to keep the observation although this node is not one of the member's
  /// observers.
  ///
  /// A node that suspects a member waits for its refutation.
  fileprivate func shouldKeep(_ members: MemberTable) -> Bool {
    isSuspected && members.isLive(key)
  }
}
