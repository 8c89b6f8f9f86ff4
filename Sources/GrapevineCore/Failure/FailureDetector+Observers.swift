// Who hears whose heartbeats: a member's successors on a few rings observe it.
extension FailureDetector {
  /// Lets the rings be computed anew if a member that came onto them, or fell off them, has a place
  /// near this node or those that it observes: of many thousand hardly one has.
  mutating func noteRingChange(by key: MemberKey, isLoss: Bool = false, _ node: inout LocalNode) {
    guard
      rings.depends(on: key) || observations.index(of: key) != nil
        || lossAt(node.members) != nil
    else { return }
    rings.invalidate(&node)
    if isLoss { rings.noteLoss(node) }
  }

  /// The members that observe this node.
  mutating func currentObservers(_ node: inout LocalNode) -> [MemberKey] {
    if rings.observers == nil { updateRings(&node) }
    return rings.observers ?? []
  }

  /// Computes who observes this node, and whom it observes.
  mutating func updateRings(_ node: inout LocalNode) {
    var current = ObserverRings(
      table: node.members,
      ringCount: node.configuration.observerCount,
      own: node.slot
    )
    let isInherited = rings.hasLostObservers
    var toldSlots: [Int]?
    let lossAt = lossAt(node.members)
    if lossAt != nil {
      toldSlots = current.observers(of: node.slot)
      // Where many are lost, those who have not answered so far are not waited for.
      for observation in observations where observation.verification?.round == 2 {
        if let slot = node.members.slot(of: observation.key) { current.remove(slot) }
      }
    }
    let found = current.lookAround()
    rings = RingCache(
      observers: (toldSlots ?? found.observers).map { node.members.key(inSlot: $0) },
      reach: lossAt == nil ? found.reach : nil
    )
    guard node.phase == .active else {
      observations = []
      return
    }
    observe(found.observed, isInherited, &node)
    if let lossAt { probeUnheard(since: lossAt, node) }
  }

  /// Where many are being lost, no other observer may be left to alert this one: so it waits for
  /// nobody's turn.
  private mutating func probeUnheard(since lossAt: Instant, _ node: LocalNode) {
    for index in observations.indices
    where observations[index].heardAt < lossAt && observations[index].awaitsTurn(node) {
      observations[index].isInherited = true
      observations[index].probe(at: node.clock)
    }
  }

  private mutating func observe(
    _ observed: [ObserverRings.Observed],
    _ isInherited: Bool,
    _ node: inout LocalNode
  ) {
    var former = observations[...]
    var current: [Observation] = []
    for member in observed.sorted(by: { $0.key < $1.key }) {
      let key = member.key
      while let next = former.first, next.key < key {
        if next.isKept(node.members) { current.append(next) }
        former.removeFirst()
      }
      var observation =
        former.first?.key == key
        ? former.removeFirst() : Observation(of: key, isInherited: isInherited, node)
      observation.place(among: member.observers, rank: member.rank)
      // A random member that has answered waits for nothing any more.
      if observation.dueAt == .never, !observation.isSuspected {
        observation.dueAt = node.clock.advanced(by: node.interval)
        observation.probeAt = observation.dueAt.advanced(by: node.interval / 2)
      }
      current.append(observation)
    }
    observations = current + former.filter { $0.isKept(node.members) }
  }

  /// Probes a random member that this node does not observe, now and then, and more often where
  /// many are being lost.
  ///
  /// Members that crashed together may have been each other's observers, so that nobody would miss
  /// them.
  mutating func probeRandomMember(inRound round: UInt64, _ node: inout LocalNode) {
    guard node.phase == .active else { return }
    observations.removeAll { $0.isSample && $0.dueAt == .never && !$0.isSuspected }
    guard round % 16 == 8 || lossAt(node.members) != nil, let slot = node.randomLiveMember(),
      !node.members.isSuspected(slot), node.members.heardAt(slot) < recently(node)
    else { return }
    let key = node.members.key(inSlot: slot)
    guard observations.index(of: key) == nil else { return }
    var probe = Observation(of: key, isInherited: true, node)
    probe.isSample = true
    observations.insert(probe, at: observations.firstIndex { $0.key > key } ?? observations.count)
  }
}

extension Observation {
  /// Notes who observes the member, this node among them.
  fileprivate mutating func place(among observers: [MemberKey], rank: Int) {
    if rank != self.rank || observers.count != otherObservers.count + 1 {
      rhythm.restart(observerCount: observers.count)
    }
    self.rank = rank
    otherObservers = observers.filter { $0 != observers[rank] }
    isSample = false
  }

  /// Says whether it goes on though another observes the member now: who suspects a member waits
  /// for its refutation, and what was begun is brought to its end.
  fileprivate func isKept(_ members: MemberTable) -> Bool {
    (isSuspected || (isSample && verification != nil)) && members.isLive(key)
  }
}
