// Connects the failure detector to the rest of the engine. Pings, acks and closed liveness
// connections are routed to the detector, and the detector's findings are pushed.
extension Engine {
  @inline(__always)
  var networkHealth: NetworkHealth { detector.networkHealth(node.members) }

  /// Runs the failure detector's timers, and acts on its findings.
  mutating func detectFailures() {
    if node.clock >= detector.rings.dueAt { detector.updateRings(&node) }
    detector.muteCheck.advance(&node)
    if detector.muteCheck.isMute != locks.isMute { locks.toggleMute(&node) }
    var pass = detector.beginPass(trustingObservers: !locks.isInUse)
    while let finding = detector.next(&pass, &node) {
      messaging.membersDidChange(at: node.clock)
      switch finding {
      case .pushStatus(let key): pushStatus(of: key)
      case .pushExit(let key, let isChecked): pushExit(of: key, isChecked: isChecked)
      case .declaredDown(let key, let detection, let isAnnouncer):
        handleDeparture(of: key, hasEnded: detection == .exit)
        if isAnnouncer { pushStatus(of: key) } else if detection != .exit { announceUpdate() }
      case .unrefutedReport(let claim, let slot):
        if merge(claim, slot, via: .challenge) { announceUpdate() }
      }
    }
  }

  /// Handles a closed liveness connection, and pushes an exit report if the close indicates a
  /// crash.
  mutating func handleLivenessClose(_ closure: StreamClosure, on id: StreamID) {
    guard let key = liveness.handleClose(closure, of: id, &node) else { return }
    if locks.isInUse {
      locks.voting.records.recordClose(by: key, now: node.clock)
      // The member may have joined since the last round.
      if detector.rings.observers == nil { detector.updateRings(&node) }
    }
    guard detector.handleExit(of: key, &node) else { return }
    // Members with locks check for themselves, and would only lose time by waiting for this node.
    guard locks.isInUse || !detector.exits.holdMark(about: key, node) else { return }
    pushExit(of: key, isChecked: false)
  }

  private mutating func pushExit(of key: MemberKey, isChecked: Bool) {
    announceUpdate(after: statuses.add(exit: key, isChecked: isChecked, networkHealth, &node))
  }

  /// Accepts or refuses an observer's liveness connection.
  ///
  /// `port` is the source port that the observer reported in its hello.
  mutating func handleLivenessHello(
    _ observer: MemberKey,
    from port: UInt16,
    _ session: StreamSession
  ) {
    if let code = Liveness.refusal(of: session, by: observer, from: port, &node) {
      return refuse(session.id, [code.rawValue])
    }
    node.streams.enqueue(
      .hello,
      makeHello(.liveness),
      on: session.id
    )
    node.flush(session.id)
    liveness.accept(session.id, for: observer, &node.streams)
  }

  /// Pushes this node's new status if it has refuted a claim.
  mutating func pushRefutation(_ refutation: FailureDetector.Refutation?) {
    guard let refutation else { return }
    // This node was cut off, so drop its pending, unreliable status updates about other members.
    if refutation == .down { statuses.removeStatuses(except: node.key) }
    pushStatus(of: node.key)
  }

  // MARK: Pings and acks

  /// Answers a ping that is meant for this instance.
  ///
  /// If the ping says that this node is suspected or down, the node refutes that first.
  mutating func handlePing(
    _ ping: Ping,
    _ other: Introduction?,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    guard ping.target == node.key else {
      node.metrics.drops[.misdirected] += 1
      return
    }
    if let other { return handle(other, in: ping, from: peer, at: source) }
    node.metrics.pingsIn += 1
    if let section = ping.section { handleUpdateAboutSelf(section) }
    guard !node.isSuperseded else { return }
    // Refuting may have raised the generation, in which case the pinged instance no longer exists.
    guard ping.target == node.key else { return }
    let claim = ping.section?.claim == nil ? nil : node.members[node.slot].claim(now: node.clock)
    node.acknowledge(ping.sequence, node.key, to: source, claim: claim)
  }

  /// Routes an ack to the part that sent or relayed the ping.
  mutating func handleAck(
    _ ack: Ping,
    _ bytes: Span<UInt8>,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.acksIn += 1
    detector.muteCheck.end(&node)
    let owner = node.acks.owner(of: ack.sequence)
    let isDirect = peer == ack.target
    if isDirect, let section = ack.section, apply(section, bytes, via: .push, from: peer).isBehind {
      // The member refuted its tombstone, so fetch its state again.
      AntiEntropy.pull([peer], from: source, &node)
    }
    if isDirect, owner == nil || owner == .probe { detector.countAck(from: peer) }
    switch owner {
    case .probe:
      if !isDirect { node.connections.relayAddress = source }
      detector.handleAck(ack, from: peer, &node)
    case .challenge where !isDirect: detector.challenges.handleRelayedAck(ack, &node)
    case .timedPing where isDirect: detector.timedPing.receive(ack, &node)
    case .reach: queries.reachability.handleAck(ack, from: peer, &node)
    case .checkup where isDirect: queries.checkups.handleAck(ack)
    case .takeover: completeTakeover(names.handleAck(ack, &node))
    case .addressCheck: names.addressChecks.recordAck(ack.sequence, from: peer)
    case .link: replication.handleAck(ack, from: peer, networkHealth, &node)
    case .leave where isDirect: handleLeaveAck(from: peer)
    case .relay where isDirect: inquiries.forwardAck(ack, &node)
    case .roundTrips where isDirect: queries.roundTrips.handleAck(ack, &node)
    default: break
    }
  }

  /// Starts a sync over a stream with a member that answered a probe only over a stream.
  mutating func handleProbeAnswer(on id: StreamID, from peer: MemberKey) {
    if detector.handleStreamAnswer(on: id, from: peer, &node) {
      replication.syncWithoutPackets(with: peer, &node)
    }
  }
}
