// The life of a crash, as the engine takes part in it: it tells others what the detector finds out.
extension Engine {
  @inline(__always)
  var outlook: Outlook { detector.outlook(node.members) }

  /// Does what is due about silent members.
  mutating func detectFailures() {
    if node.clock >= detector.rings.dueAt { detector.updateRings(&node) }
    // The others may have taken over what a damped node held.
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

  /// Handles the end of a liveness connection.
  mutating func handleEnd(_ closure: StreamClosure, ofKept id: StreamID) {
    guard let key = liveness.handleEnd(closure, of: id, &node), detector.handleExit(of: key, &node)
    else { return }
    noteUpdate(after: push.add(exit: key, outlook, &node))
  }

  /// Answers the hello of an observer's liveness connection, which came from `port`.
  mutating func answerObserver(_ observer: MemberKey, from port: UInt16, _ session: StreamSession) {
    if let code = Liveness.refusal(of: session, by: observer, from: port, &node) {
      return refuse(session.id, [code.rawValue])
    }
    node.streams.enqueue(.hello, hello(.liveness), on: session.id)
    node.flush(session.id)
    liveness.hold(session.id, for: observer, &node)
  }

  /// Tells others that this node has refuted, if it has.
  mutating func push(_ refutation: FailureDetector.Refutation?) {
    guard let refutation else { return }
    // It was cut off: what it has not told yet of others it does not push.
    if refutation == .verdict { push.removeStatuses(but: node.key) }
    pushStatus(of: node.key)
  }

  // MARK: Pings and their answers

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
    // Refuting may have begun a new instance; the one that was asked for is no more.
    guard ping.target == node.key else { return }
    if ping.section != nil { locks.handleAccusation(by: peer, &node) }
    let claim = (ping.section?.claim).map { detector.answer(to: $0, node) }
    node.acknowledge(ping.sequence, node.key, to: source, saying: claim)
  }

  /// Takes an answer: to a question of this node, or to one that it asked for another.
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
      // A member that is asked about a report may concede it.
      let isAsked = owner == .challenge && detector.challenges.expects(ack.sequence, from: peer)
      if apply(section, bytes, by: isAsked ? .challenge : .push, from: peer).isBehind {
        // A member that had a tombstone here has refuted that.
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

  /// Compares state over a stream with a member that answers only probes by stream.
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
