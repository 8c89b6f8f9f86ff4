// Handles claims that this node is down or that its name is taken: the node refutes the claim,
// raises its generation, or gives up the name.
extension Engine {
  /// Handles a section about this node itself.
  ///
  /// The node may refute such a section, but never applies it.
  mutating func handleUpdateAboutSelf(_ section: Section) {
    let own = node.members[node.slot]
    if let claim = section.claim {
      if claim.endpoint != node.endpoint, claim.status.incarnation >= own.status.incarnation,
        claim.status.state == .alive
      {
        guard node.phase == .active else { return stopAfterLeaving(successor: own.id) }
        beginNameCheck(of: own.id, at: claim.endpoint)
        return
      }
      guard claim.status.state != .left, claim.status.incarnation < .max else {
        // Either an earlier process with this exact identity left, or some peer has replaced this
        // instance with a later one. No incarnation can undo that, so a new generation is needed.
        raiseGeneration(above: own.id.generation)
        return
      }
      if claim.status.state == .down {
        locks.handleDownReport(at: claim.status.incarnation, &node)
      }
      pushRefutation(detector.refute(claim.status, &node))
    }
    guard let state = section.state, names.canRaiseGeneration else { return }
    if state.end > own.state.version || state.compacted > own.state.compacted {
      // An earlier process with this exact identity wrote or compacted further than this one. Peers
      // that have its state would reject this node's writes.
      names.handleForeignState()
      raiseGeneration(above: own.id.generation)
    }
  }

  /// Starts checking, over a stream, whether another process with this node's name is alive.
  mutating func beginNameCheck(
    of competitor: MemberID,
    at endpoint: Endpoint,
    isKnownToPeers: Bool = true,
    hasAnswered: Bool = false,
    after delay: TimeAmount = .zero
  ) {
    // The check would make this node's waiting successor give up.
    guard isKnownToPeers || !node.isLeaving(node.slot) else { return }
    let check = NameCheck(
      competitor: competitor,
      competitorEndpoint: endpoint,
      isKnownToPeers: isKnownToPeers,
      hasAnswered: hasAnswered,
      deadline: node.clock.advanced(by: node.nameCheckTimeout)
    )
    applyNameDecision(names.begin(check, after: delay, &node))
  }

  /// Handles a failure of the name check's stream.
  mutating func handleNameCheckFailure(_ failure: JoinFailure) {
    switch failure {
    case .busy: applyNameDecision(names.retryCheck(&node))
    case .closed where names.check?.hasAnswered == true:
      // The competitor held the name until just now, and reports that it is shutting down.
      names.cancelCheck()
      joins.resume(at: node.clock.advanced(by: node.randomRetryDelay))
    default: applyNameDecision(names.finishCheck(isAlive: false, &node))
    }
  }

  mutating func applyNameDecision(_ decision: Names.Decision?) {
    switch decision {
    case .raise(let generation): raiseGeneration(above: generation)
    case .yield(let competitor, let endpoint): yieldName(to: competitor, at: endpoint)
    case nil: break
    }
  }

  /// Starts a name check after receiving a packet whose sender has this node's own key.
  ///
  /// A leaving node starts no such check. If it has no peer to settle the conflict, it asks the
  /// sender for the name, as a join does.
  mutating func checkForDuplicate(at source: Endpoint) {
    guard source != node.endpoint else { return }
    if node.phase == .active, node.isLeaving(node.slot), node.livePeerCount == 0,
      node.streams.outboundCount == 0
    {
      node.open(.sync, to: source, for: .antiEntropy)
    }
    beginNameCheck(of: node.id, at: source, isKnownToPeers: false)
  }

  /// Stops all activity of a node that has left, once it has expired or its identity is in use
  /// elsewhere.
  ///
  /// Otherwise this node's packets would make a crashed successor look alive. This node would also
  /// spread outdated statuses, because it no longer observes any member.
  ///
  /// The call has no effect until the leave has been announced.
  mutating func stopAfterLeaving(successor: MemberID) {
    guard node.phase == .left, joins.leaving == nil, statuses.pending.isEmpty else { return }
    node.phase = .superseded(by: successor)
    cancelPendingWork()
  }

  /// Gives up the name to `competitor`, and stops all activity permanently.
  mutating func yieldName(to competitor: MemberID, at endpoint: Endpoint) {
    let own = node.id
    locks.shutDown(&node)
    node.phase = .superseded(by: competitor)
    node.emit(.member(.nameConflict(own: own, rival: competitor, address: endpoint)))
    node.emit(.superseded(by: competitor, at: endpoint))
    joins.failAll(.nameTaken(by: competitor, at: endpoint), &node)
    cancelPendingWork()
  }

  private mutating func cancelPendingWork() {
    queries.finishAll(&node)
    messaging.endCalls(&node)
    liveness.abortAll(&node.streams)
    node.streams.abortAll { _ in true }
    replication.endAllSyncs()
    heartbeats.cancelEarly()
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
      joins.resume(at: node.clock.advanced(by: node.randomRetryDelay))
      return
    }
    guard names.canRaiseGeneration, let id = nextFreeInstance(of: own.id.name, above: generation)
    else {
      yieldName(to: MemberID(name: own.id.name, generation: generation), at: node.endpoint)
      return
    }
    names.recordGenerationRaised()
    // Members that declared the previous instance down may have taken over its locks.
    locks.handleNewGeneration(id.generation, &node)
    liveness.abortAll(&node.streams)
    guard let old = node.members.remove(node.key) else { return }
    node.tombstones.add(old, isReplaced: true, now: node.clock)
    let record = MemberRecord(
      id: id,
      endpoint: old.endpoint,
      status: MemberStatus(),
      departedAt: PastInstant(node.clock),
      state: old.state
    )
    node.key = record.key
    node.tombstones.remove(node.key)
    node.members.insert(record)
    detector.rings.invalidate(&node)
    node.emit(.generationRaised(id))
    joins.resume(at: node.clock)
    pushNewMember(node.key)
  }

  /// Returns the next instance whose key is not in use.
  ///
  /// The next key may already be in use, because an attacker can craft a name and generation that
  /// hash to any key.
  private func nextFreeInstance(of name: String, above generation: UInt64) -> MemberID? {
    var generation = generation
    while generation < .max {
      generation += 1
      let id = MemberID(name: name, generation: generation)
      if !node.members.contains(MemberKey(id)) { return id }
    }
    return nil
  }
}
