// Handles claims that this node is down or that its name is taken: the node refutes the claim,
// raises its generation, or gives up the name.
extension Engine {
  /// Handles a section about this node itself, which may be refuted but is never applied.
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
        // Either an earlier process with this exact identity left, or a later instance replaced it
        // on some peer. No incarnation can undo that, so a new generation is needed.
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
      // An earlier process with this exact identity wrote or compacted further than this one. Peers
      // that have its state would reject this node's writes.
      names.noteForeignState()
      raiseGeneration(above: own.id.generation)
    }
  }

  /// Starts checking, over a stream, whether another process with this node's name is alive.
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

  /// Handles a failure of the name check's stream.
  mutating func handleNameCheck(_ failure: JoinFailure) {
    switch failure {
    case .busy: carryOut(names.putOffCheck(&node))
    case .closed where names.check?.hasAnswered == true:
      // The competitor held the name until just now, and reports that it is shutting down.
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

  /// Starts a name check after a packet arrived with this node's own key as its sender.
  mutating func checkTwin(at source: Endpoint) {
    guard source != node.endpoint else { return }
    check(rival: node.id, at: source, isHeldByOthers: false)
  }

  /// Stops all activity of a node that has left, once it has expired or its identity is in use
  /// elsewhere.
  ///
  /// Otherwise its packets would keep a crashed successor looking alive. It would also spread
  /// outdated statuses, because it no longer observes any member. The call has no effect until the
  /// leave has been announced.
  mutating func fallSilent(after successor: MemberID) {
    guard node.phase == .left, joins.leaving == nil, push.pending.isEmpty else { return }
    node.phase = .superseded(by: successor)
    endWaits()
  }

  /// Gives up the name to `competitor`, and stops all activity permanently.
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

  /// Continues as a new instance with a generation above `generation`, keeping all keys and values.
  ///
  /// Two live nodes that can't reach each other would outbid each other forever, so this node
  /// yields after a few raises.
  mutating func raiseGeneration(above generation: UInt64) {
    guard node.phase == .active else { return }
    let own = node.members[node.slot]
    guard generation >= own.id.generation else {
      // The generation is already high enough. Retry the joins that used the previous instance.
      joins.resume(at: node.clock.advanced(by: node.shortPause))
      return
    }
    guard names.mayRaise, let id = laterInstance(of: own.id.name, above: generation)
    else {
      yieldName(to: MemberID(name: own.id.name, generation: generation), at: node.endpoint)
      return
    }
    names.noteRaised()
    // Members that declared the previous instance down may have taken over its locks.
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

  /// Returns the next instance whose key is not in use.
  ///
  /// An attacker can craft a name and generation that hash to any key.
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
