// Decides what a handshake does if two processes have one name.
extension Engine {
  /// Handles a stream opened by another process with this node's name.
  ///
  /// This node normally keeps the name, because it is still answering. It may yield if it is the
  /// newer of the two processes.
  mutating func resolveNameConflict(
    _ competitor: MemberID,
    _ claim: Section.StatusClaim,
    _ id: StreamID,
    isNameCheck: Bool
  ) {
    let own = node.id
    if node.phase == .active, node.isLeaving(node.slot) {
      // The competitor is this node's successor, and only has to wait.
      return isNameCheck
        ? refuse(id, [RefusalCode.closing.rawValue]) : refuseName(id, node.slot, hasAnswered: true)
    }
    if !isNameCheck, names.predecessor == MemberKey(competitor) {
      return refuse(id, [RefusalCode.closing.rawValue])
    }
    if isNameCheck, node.phase == .active, shouldYield(to: competitor, at: claim.endpoint) {
      refuse(id, [RefusalCode.closing.rawValue])
      yieldName(to: competitor, at: claim.endpoint)
      return
    }
    if node.phase == .active {
      node.emit(.member(.nameConflict(own: own, rival: competitor, address: claim.endpoint)))
    }
    if isNameCheck {
      node.streams.enqueue(.hello, makeHello(.ping), on: id)
      guard node.members.count > 1 else { return }
      if competitor == own, node.endpoint < claim.endpoint {
        // The competitor yields on receiving the hello, but some peers may already have stored the
        // competitor's entries as this node's. Start a new instance to separate the two.
        raiseGeneration(above: own.generation)
      } else if competitor.generation >= own.generation {
        // Check the competitor a second from now. A competitor that has just started yields on
        // receiving the hello. If it still answers, it has been a member for longer than this node,
        // and keeps the name.
        beginNameCheck(
          of: competitor,
          at: claim.endpoint,
          isKnownToPeers: false,
          after: .seconds(1)
        )
      }
    } else {
      refuseName(id, node.slot, hasAnswered: node.phase == .active)
    }
  }

  /// Returns whether this node must give up its name to a competitor that has sent a name check.
  ///
  /// A node yields only if no peer has accepted it yet. If neither node has been accepted, the node
  /// with the lower generation keeps the name.
  private func shouldYield(to competitor: MemberID, at endpoint: Endpoint) -> Bool {
    guard !names.isAccepted else { return false }
    let own = node.id
    return competitor == own
      ? names.check == nil || endpoint < node.endpoint : competitor.generation < own.generation
  }

  /// Returns the slot of a member or instance whose name conflicts with that of a joining peer.
  func conflictingMember(for peer: MemberID, _ claim: Section.StatusClaim) -> Int? {
    guard let key = node.members.key(named: peer.name), let slot = node.members.slot(of: key) else {
      return nil
    }
    let known = node.members[slot]
    guard known.id == peer else {
      return known.isLive || known.id.generation >= peer.generation ? slot : nil
    }
    return known.isLive && known.endpoint != claim.endpoint
      && known.status.incarnation >= claim.status.incarnation ? slot : nil
  }

  /// Encodes a `nameHeld` refusal, with the name's holder and whether that holder answered.
  ///
  /// A holder that did not answer is reported as down, so that the new member retries with a higher
  /// generation.
  private func nameHeldRefusal(by slot: Int, hasAnswered: Bool) -> [UInt8] {
    let holder = node.members.id(inSlot: slot)
    var claim = node.members[slot].claim(now: node.clock)
    if !hasAnswered { claim.status.state = max(claim.status.state, .down) }
    let state: NameHolder = !hasAnswered ? .silent : node.isLeaving(slot) ? .leaving : .answering
    var payload = [RefusalCode.nameHeld.rawValue]
    let head = Section.begin(MemberKey(holder), in: &payload)
    Section.write(identity: holder, to: &payload)
    Section.write(claim, to: &payload)
    Section.end(head, in: &payload)
    payload.append(state.rawValue)
    return payload
  }

  /// Retries a join until a leaving predecessor has given up this node's name.
  mutating func waitForName(of holder: MemberKey, _ session: StreamSession) {
    names.predecessor = holder
    guard let index = joins.index(of: session.owner.joinTicket) else {
      return fail(session.id, .busy, .finish)
    }
    node.streams.close(session.id, .finish)
    joins.retry(index, at: node.clock.advanced(by: node.randomRetryDelay), wasAnswered: true)
    guard node.clock.since(node.startedAt) < NameHolder.leaveLimit else { return }
    joins.extendDeadline(index, node)
    names.waitedAt = node.clock
    // The cluster exists, so this node must not take its locks meanwhile.
    if locks.isNew { locks.beginGrace(&node) }
  }

  /// Handles a `nameHeld` refusal, which says that another instance or process has this node's
  /// name.
  mutating func handleNameHeld(
    _ holder: MemberID,
    _ claim: Section.StatusClaim,
    _ session: StreamSession,
    hasAnswered: Bool
  ) {
    guard session.purpose == .sync, node.phase == .active else {
      return fail(session.id, .closed, .finish)
    }
    node.streams.close(session.id, .finish)
    let join = joins.index(of: session.owner.joinTicket)
    if holder == node.id, claim.endpoint == node.endpoint, claim.status.state == .alive {
      // The holder is this node, which has moved since its hello.
      let time = node.clock.advanced(by: node.randomRetryDelay)
      if let join { joins.retry(join, at: time, wasAnswered: true) }
      return
    }
    // A holder can't check a leaving process, and so would never yield to it.
    if names.isEstablished(node), holder.generation < node.id.generation,
      !node.isLeaving(node.slot)
    {
      // This node is already a member. Ping the holder, so that it checks the conflict and yields.
      if node.streams.outboundCount < node.configuration.outboundStreamLimit,
        !node.streams.contains(where: { $0.purpose == .ping && $0.peer == MemberKey(holder) })
      {
        node.open(.ping, to: claim.endpoint, peer: MemberKey(holder), for: .announcement)
      }
      if let join {
        let delay = node.random.time(in: .milliseconds(200) ... .seconds(1))
        joins.retry(join, at: node.clock.advanced(by: delay), wasAnswered: false)
      }
      return
    }
    if let index = join {
      joins.suspend(index)
    }
    guard claim.status.state == .alive else {
      raiseGeneration(above: holder.generation)
      return
    }
    if hasAnswered, node.isLeaving(node.slot) || !names.isEstablished(node) && holder == node.id {
      // Yield without a check, which would make the holder raise its generation needlessly, or
      // give up its name to a node that leaves.
      return yieldName(to: holder, at: claim.endpoint)
    }
    // If the holder has already answered a peer, this check only informs it of the conflict.
    beginNameCheck(of: holder, at: claim.endpoint, hasAnswered: hasAnswered)
  }
}

// MARK: Name takeovers
extension Engine {
  /// Accepts or refuses the streams of the new members that waited for a takeover check.
  mutating func completeTakeover(_ result: Names.TakeoverResult?) {
    guard let result else { return }
    for id in result.streams {
      switch result.status {
      case .busy: refuse(id, [RefusalCode.busy.rawValue])
      case .held, .vacant:
        guard let slot = node.members.slot(of: result.holder) else {
          accept(id)
          continue
        }
        result.status == .held ? refuseName(id, slot, hasAnswered: true) : acceptIfNewer(id, slot)
      }
    }
  }

  /// Accepts a new member whose name is vacant, if its generation is above the previous holder's.
  ///
  /// Otherwise the member is refused, and has to raise its generation first.
  private mutating func acceptIfNewer(_ id: StreamID, _ slot: Int) {
    guard let peer = node.streams.find(id)?.peerID else { return }
    if node.members.id(inSlot: slot).generation < peer.generation {
      accept(id)
    } else {
      refuseName(id, slot, hasAnswered: false)
    }
  }

  private mutating func accept(_ id: StreamID) {
    guard node.streams.isOpen(id) else { return }
    node.streams.enqueue(.hello, makeHello(.sync), on: id)
    replication.beginSync(on: id, &node)
    produceOutput(id)
  }

  private mutating func refuseName(_ id: StreamID, _ slot: Int, hasAnswered: Bool) {
    refuse(id, nameHeldRefusal(by: slot, hasAnswered: hasAnswered))
  }
}
