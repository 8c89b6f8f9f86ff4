// Connects the failure detector to the rest of the engine: routes pings, acks and closed liveness
// connections to it, and pushes its findings.
extension Engine {
  @inline(__always)
  var outlook: Outlook { detector.outlook(node.members) }

  /// Runs the failure detector's timers, and acts on its findings.
  mutating func detectFailures() {
    if node.clock >= detector.rings.dueAt { detector.updateRings(&node) }
    // Other members may have taken over a damped node's locks.
    if detector.beginsCheckWhileDamped(node) { locks.lose(&node) }
    push(detector.checkReachability(&node))
    var pass = detector.beginPass()
    while let finding = detector.next(&pass, &node) {
      locks.handleDeparture(&node)
      messaging.noteMembersChanged(at: node.clock)
      switch finding {
      case .update(let key): pushStatus(of: key)
      case .known: noteUpdate()
      case .report(let claim, let slot): if merge(claim, slot, by: .challenge) { noteUpdate() }
      }
    }
  }

  /// Handles a closed liveness connection, and pushes an exit report if the close indicates a
  /// crash.
  mutating func handleEnd(_ closure: StreamClosure, ofKept id: StreamID) {
    guard let key = liveness.handleEnd(closure, of: id, &node), detector.handleExit(of: key, &node)
    else { return }
    noteUpdate(after: push.add(exit: key, outlook, &node))
  }

  /// Accepts or refuses an observer's liveness connection, whose hello names source port `port`.
  mutating func answerObserver(_ observer: MemberKey, from port: UInt16, _ session: StreamSession) {
    if let code = Liveness.refusal(of: session, by: observer, from: port, &node) {
      return refuse(session.id, [code.rawValue])
    }
    node.streams.enqueue(.hello, hello(.liveness), on: session.id)
    node.flush(session.id)
    liveness.hold(session.id, for: observer, &node)
  }

  /// Pushes this node's new status if it has refuted a claim.
  mutating func push(_ refutation: FailureDetector.Refutation?) {
    guard let refutation else { return }
    // This node was cut off, so drop its pending, unreliable status updates about other members.
    if refutation == .verdict { push.removeStatuses(but: node.key) }
    pushStatus(of: node.key)
  }

  // MARK: Pings and acks

  /// Answers a ping that is meant for this instance.
  ///
  /// If the ping says that this node is suspected or down, the node refutes that first.
  mutating func takePing(_ ping: Ping, from peer: MemberKey, at source: Endpoint) {
    guard ping.target == node.key else {
      node.metrics.drops[.misdirected] += 1
      return
    }
    node.metrics.pingsIn += 1
    if let section = ping.section { takeUpdateOfSelf(section) }
    guard !node.isSilent else { return }
    // Refuting may have raised the generation, in which case the pinged instance no longer exists.
    guard ping.target == node.key else { return }
    if ping.section != nil { locks.handleAccusation(by: peer, &node) }
    let claim = (ping.section?.claim).map { detector.answer(to: $0, node) }
    node.acknowledge(ping.sequence, node.key, to: source, saying: claim)
  }

  /// Routes an ack to the part that sent or relayed the ping.
  mutating func takeAck(
    _ ack: Ping,
    _ bytes: Span<UInt8>,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    node.metrics.acksIn += 1
    let owner = node.acks.owner(of: ack.sequence)
    let isDirect = peer == ack.target
    if isDirect, let section = ack.section {
      // A challenged member may confirm the report that it is down.
      let isAsked = owner == .challenge && detector.challenges.expects(ack.sequence, from: peer)
      if apply(section, bytes, by: isAsked ? .challenge : .push, from: peer).isBehind {
        // The member refuted its tombstone, so fetch its state again.
        AntiEntropy.pull([peer], from: source, &node)
      }
    }
    switch owner {
    case .probe: detector.take(ack, from: peer, &node)
    case .timedPing where isDirect: detector.timedPing.receive(ack, &node)
    case .reach: queries.reaches.take(ack, from: peer, &node)
    case .takeover: answer(names.take(ack, &node))
    case .addressDoubt: names.doubts.noteAnswered(ack.sequence, by: peer)
    case .relay where isDirect: inquiries.take(ack, &node)
    case .roundTrips where isDirect: queries.roundTrips.take(ack, &node)
    case .damping where isDirect && detector.damping.check?.sequence == ack.sequence:
      push(detector.noteAnswer(by: peer, &node))
    default: break
    }
  }

  /// Starts a sync over a stream with a member that answered a probe only over a stream.
  mutating func handleProbeAnswer(on id: StreamID, by peer: MemberKey) {
    guard detector.takeAnswer(by: id, of: peer, &node), let slot = node.members.slot(of: peer)
    else { return }
    antiEntropy.requestSync(
      with: peer,
      at: node.members.endpoint(inSlot: slot),
      isFallback: true,
      longestPause: 8 * node.interval,
      &node
    )
  }
}
