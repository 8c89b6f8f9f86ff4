// What this node does when others say that it is down, or that its name is taken: it refutes, goes
// on as a later instance, or leaves the name to another.
extension Engine {
  /// Takes what others say about this node: never its state, and its status only to refute it.
  mutating func takeUpdateOfSelf(_ section: Section) {
    let own = node.members[node.slot]
    if let claim = section.claim {
      if claim.endpoint != node.endpoint, claim.status.incarnation >= own.status.incarnation,
        claim.status.verdict == .alive
      {
        guard node.phase == .active else { return fallSilent(after: own.id) }
        check(rival: own.id, at: claim.endpoint)
        return
      }
      guard claim.status.verdict != .left, claim.status.incarnation < .max else {
        // An earlier instance with this very identity has left, or a later instance of the name has
        // taken its place somewhere: neither returns, whatever its incarnation.
        raiseGeneration(above: own.id.generation)
        return
      }
      if claim.status.verdict == .down {
        locks.handleDownReport(at: claim.status.incarnation, &node)
      }
      push(detector.refute(claim.status, &node))
    }
    guard let state = section.state, names.mayRaise else { return }
    if state.end > own.state.version || state.compacted > own.state.compacted {
      // An earlier instance with this very identity wrote or dropped more than this one has; who
      // holds that would refuse what this one writes.
      names.noteForeignState()
      raiseGeneration(above: own.id.generation)
    }
  }

  /// Asks, by stream, whether another holder of this node's name lives.
  mutating func check(
    rival: MemberID,
    at rivalEndpoint: Endpoint,
    isHeldByOthers: Bool = true,
    hasAnswered: Bool = false,
    after pause: UInt64 = 0
  ) {
    let check = NameCheck(
      rival: rival,
      rivalEndpoint: rivalEndpoint,
      isHeldByOthers: isHeldByOthers,
      hasAnswered: hasAnswered,
      until: node.clock.advanced(by: node.namePatience)
    )
    carryOut(names.begin(check, after: pause, &node))
  }

  /// Goes on with the name check after its stream has failed.
  mutating func handleNameCheck(_ failure: JoinFailure) {
    switch failure {
    case .busy: carryOut(names.putOffCheck(&node))
    case .closed where names.check?.hasAnswered == true:
      // The rival had the name a moment ago, and says itself that it stops.
      names.outliveRival()
      joins.resume(at: node.clock.advanced(by: node.shortPause))
    default: carryOut(names.finishCheck(isAlive: false, &node))
    }
  }

  mutating func carryOut(_ decision: Names.Decision?) {
    switch decision {
    case .raise(let generation): raiseGeneration(above: generation)
    case .yield(let rival, let endpoint): yieldName(to: rival, at: endpoint)
    case nil: break
    }
  }

  /// A packet came from someone with this node's key.
  mutating func checkTwin(at source: Endpoint) {
    guard source != node.endpoint else { return }
    check(rival: node.id, at: source, isHeldByOthers: false)
  }

  /// Says nothing more, as one that has left and is forgotten, or whose identity lives elsewhere.
  ///
  /// Else it would keep that one alive when it dies; and of others it may tell what is long over,
  /// as it looks after nobody. Until all was told of leaving it goes on.
  mutating func fallSilent(after successor: MemberID) {
    guard node.phase == .left, joins.leaving == nil, push.pending.isEmpty else { return }
    node.phase = .superseded(by: successor)
    endWaits()
  }

  /// Goes silent for good: the other goes on under the name.
  mutating func yieldName(to rival: MemberID, at rivalEndpoint: Endpoint) {
    let own = node.id
    locks.giveUp(&node)
    node.phase = .superseded(by: rival)
    node.tell(.member(.nameConflict(own: own, rival: rival, address: rivalEndpoint)))
    node.tell(.superseded(by: rival, at: rivalEndpoint))
    joins.endAll(.nameTaken(by: rival, at: rivalEndpoint), &node)
    endWaits()
  }

  private mutating func endWaits() {
    queries.endAll(&node)
    messaging.endCalls(&node)
    liveness.abortAll(&node)
    node.streams.abortAll { _ in true }
    antiEntropy.syncs = []
    heartbeats.fallSilent()
  }

  /// Begins a new instance with a generation above an earlier one's, with the same keys and values.
  ///
  /// Two live nodes that can't reach each other would drive each other on; so after a few times
  /// this one yields.
  mutating func raiseGeneration(above generation: UInt64) {
    guard node.phase == .active else { return }
    let own = node.members[node.slot]
    guard generation >= own.id.generation else {
      // Raised far enough already; what was asked with the previous instance is to be asked again.
      joins.resume(at: node.clock.advanced(by: node.shortPause))
      return
    }
    guard names.mayRaise, let id = laterInstance(of: own.id.name, above: generation)
    else {
      yieldName(to: MemberID(name: own.id.name, generation: generation), at: node.endpoint)
      return
    }
    names.noteRaised()
    // Whoever took the previous instance for dead may have taken what it held.
    locks.lose(&node)
    liveness.abortAll(&node)
    guard let old = node.members.remove(node.key) else { return }
    node.tombstones.add(old, isReplaced: true, now: node.clock)
    let record = MemberRecord(
      id: id,
      endpoint: old.endpoint,
      status: MemberStatus(),
      verdictSince: PastInstant(node.clock),
      state: old.state
    )
    node.key = record.key
    node.tombstones.remove(node.key)
    node.members.insert(record)
    detector.rings.invalidate(&node)
    node.tell(.generationRaised(id))
    joins.resume(at: node.clock)
    pushNewcomer(node.key)
  }

  /// The next instance whose key nobody holds: a stranger can make up a name and a generation with
  /// any key.
  private func laterInstance(of name: String, above generation: UInt64) -> MemberID? {
    var generation = generation
    while generation < .max {
      generation += 1
      let id = MemberID(name: name, generation: generation)
      if !node.members.contains(MemberKey(id)) { return id }
    }
    return nil
  }
}
