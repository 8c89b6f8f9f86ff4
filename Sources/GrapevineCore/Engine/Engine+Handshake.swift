// Runs the stream handshake, which accepts or refuses a peer based on its label, protocol version,
// purpose and name.
extension Engine {
  /// Encodes this node's hello: protocol versions, label, purpose, identity and status.
  func makeHello(_ purpose: StreamPurpose) -> [UInt8] {
    var bytes: [UInt8] = []
    Hello(label: node.outbox.label, purpose: purpose, instance: node.instance).write(to: &bytes)
    let head = Section.begin(node.key, in: &bytes)
    Section.write(identity: node.id, to: &bytes)
    Section.write(node.members[node.slot].claim(now: node.clock), to: &bytes)
    if let isolation { Signal.isolation(isolation).write(to: &bytes) }
    Section.end(head, in: &bytes)
    return bytes
  }

  mutating func handleHello(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ session: StreamSession
  ) throws(MalformedDatagram) {
    var reader = start
    let hello = try Hello.read(bytes, &reader)
    let (id, isInbound) = (session.id, session.isInbound)
    guard hello.label == node.outbox.label else {
      node.metrics.drops[.wrongLabel] += 1
      isInbound
        ? refuse(id, [RefusalCode.wrongLabel.rawValue]) : fail(id, .wrongLabel, .abort)
      return
    }
    let version = PacketHeader.version
    guard hello.lowestVersion <= version, hello.highestVersion >= version else {
      node.metrics.drops[.wrongVersion] += 1
      isInbound
        ? refuse(id, [RefusalCode.versionMismatch.rawValue, version, version])
        : fail(id, versionMismatch(hello.lowestVersion, hello.highestVersion), .abort)
      return
    }
    let section = try Section.read(bytes, &reader)
    let port = isInbound && hello.purpose == .liveness ? try reader.fixed(bytes, size: 2) : nil
    guard reader.isAtEnd, let identity = section.identity, let claim = section.claim else {
      throw .malformed
    }
    let peer = MemberID(
      name: String(decoding: copy(bytes, identity.name), as: UTF8.self),
      generation: identity.generation
    )
    guard MemberKey(peer) == section.key else { throw .malformed }
    node.streams.identify(peer, hello.purpose, on: id)
    if section.key != node.key { joins.search.recordHello(section, now: node.clock) }
    if let port {
      handleLivenessHello(section.key, from: UInt16(truncatingIfNeeded: port), session)
    } else if isInbound {
      handleInboundHello(hello, peer, claim, section, bytes, id)
    } else {
      handleHelloReply(hello, peer, claim, session)
    }
  }

  /// Accepts or refuses the hello of an inbound stream.
  private mutating func handleInboundHello(
    _ hello: Hello,
    _ peer: MemberID,
    _ claim: Section.StatusClaim,
    _ section: Section,
    _ bytes: Span<UInt8>,
    _ id: StreamID
  ) {
    let own = node.id
    if hello.instance != node.instance, peer.name.hasSameBytes(as: own.name) {
      resolveNameConflict(peer, claim, id, isNameCheck: hello.purpose == .ping)
      return
    }
    if hello.purpose == .leave {
      if apply(section, bytes, via: .push, from: MemberKey(peer)).hasProgress { announceUpdate() }
      node.streams.enqueue(.leaveAcknowledged, on: id)
      return
    }
    if hello.purpose == .sync, hello.instance != node.instance,
      let slot = conflictingMember(for: peer, claim)
    {
      completeTakeover(names.requestTakeover(id, slot, &node))
      return
    }
    if hello.purpose == .sync, hello.instance != node.instance, !node.hasCapacity(for: peer) {
      node.recordMemberRefused(peer)
      // Older peers ignore the appended limit and retry, as they would with any busy node.
      var refusal = [RefusalCode.busy.rawValue]
      refusal.appendVarint(UInt64(node.configuration.memberLimit))
      refuse(id, refusal)
      return
    }
    if hello.purpose == .messages, !Courier.mayAcceptStream(&node) {
      return refuse(id, [RefusalCode.busy.rawValue])
    }
    node.streams.enqueue(.hello, self.makeHello(hello.purpose), on: id)
    if hello.purpose == .sync { replication.beginSync(on: id, &node) }
    if [.inquiry, .messages].contains(hello.purpose) { node.streams.begin(.messaging, on: id) }
  }

  /// Handles a stream opened by another process with this node's name.
  ///
  /// This node normally keeps the name, because it is still answering. It may yield if it is the
  /// newer of the two processes.
  private mutating func resolveNameConflict(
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
  private func conflictingMember(for peer: MemberID, _ claim: Section.StatusClaim) -> Int? {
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

  mutating func refuse(_ id: StreamID, _ payload: [UInt8]) {
    guard node.streams.isOpen(id) else { return }
    node.metrics.streamsRefused += 1
    node.streams.enqueue(.refusal, payload, on: id)
    node.flush(id)
    node.streams.close(id, .finish)
  }

  /// Handles the peer's reply to the hello of an outbound stream.
  private mutating func handleHelloReply(
    _ hello: Hello,
    _ peer: MemberID,
    _ claim: Section.StatusClaim,
    _ session: StreamSession
  ) {
    let id = session.id
    let hasSameName = hello.instance != node.instance && peer.name.hasSameBytes(as: node.id.name)
    switch session.purpose {
    case .ping where hasSameName && claim.status.state == .left:
      // A node that has left answers until it shuts down, but no longer owns the name.
      fail(id, .closed, .finish)
    case .ping:
      finishPing(session, by: peer, isSelf: hello.instance == node.instance)
    case .liveness:
      liveness.handleHello(from: MemberKey(peer), on: id, &node)
    case .leave:
      fail(id, .notGrapevine, .abort)
    case .inquiry, .messages:
      node.streams.begin(.messaging, on: id)
    case .sync where hello.instance == node.instance:
      node.streams.close(id, .finish)
      if let ticket = session.owner.joinTicket { joins.finish(ticket, .isSelf, &node) }
      heartbeats.removeSeeds { $0 == session.endpoint }
    case .sync where hasSameName:
      fail(id, .nameTaken(by: peer, at: claim.endpoint), .abort)
    case .sync:
      names.markAccepted(.byStream)
      replication.beginSync(on: id, &node)
    }
  }

  mutating func handleRefusal(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    _ session: StreamSession
  ) throws(MalformedDatagram) {
    var reader = start
    guard let code = RefusalCode(rawValue: try reader.byte(bytes)) else { throw .malformed }
    switch code {
    case .busy where !reader.isAtEnd:
      let limit = Int(clamping: try reader.varint(bytes))
      if let ticket = session.owner.joinTicket {
        joins.finish(ticket, .full(memberLimit: limit), &node)
      }
      fail(session.id, .busy, .finish)
      if let peer = session.peer {
        replication.recordOverLimit(.max, from: peer, now: node.clock)
      }
    case .busy:
      guard let index = joins.index(of: session.owner.joinTicket) else {
        fail(session.id, .busy, .finish)
        return
      }
      let retryAt = node.clock.advanced(by: node.randomRetryDelay)
      joins.retry(index, at: retryAt, wasAnswered: true)
      node.streams.close(session.id, .finish)
    case .wrongLabel:
      fail(session.id, .wrongLabel, .finish)
    case .versionMismatch:
      let lowest = try reader.byte(bytes)
      fail(session.id, versionMismatch(lowest, try reader.byte(bytes)), .finish)
    case .closing:
      fail(session.id, .closed, .finish)
    case .nameHeld:
      let section = try Section.read(bytes, &reader)
      guard let identity = section.identity, let claim = section.claim else {
        throw .malformed
      }
      let name = String(decoding: copy(bytes, identity.name), as: UTF8.self)
      guard name.hasSameBytes(as: node.id.name) else { throw .malformed }
      let state = reader.isAtEnd ? nil : NameHolder(rawValue: try reader.byte(bytes))
      guard state != .leaving else { return waitForName(of: section.key, session) }
      handleNameHeld(
        MemberID(name: name, generation: identity.generation),
        claim,
        session,
        hasAnswered: state == .answering
      )
    }
  }

  /// Retries a join until a leaving predecessor has given up this node's name.
  private mutating func waitForName(of holder: MemberKey, _ session: StreamSession) {
    names.predecessor = holder
    guard let index = joins.index(of: session.owner.joinTicket) else {
      return fail(session.id, .busy, .finish)
    }
    node.streams.close(session.id, .finish)
    joins.retry(index, at: node.clock.advanced(by: node.randomRetryDelay), wasAnswered: true)
    guard node.clock.since(node.startedAt) < NameHolder.leaveLimit else { return }
    joins.extendDeadline(index, node)
    // The cluster exists, so this node must not take its locks meanwhile.
    if locks.grace.isNew { locks.beginGrace(&node) }
  }

  /// Handles a `nameHeld` refusal, which says that another instance or process has this node's
  /// name.
  private mutating func handleNameHeld(
    _ holder: MemberID,
    _ claim: Section.StatusClaim,
    _ session: StreamSession,
    hasAnswered: Bool
  ) {
    guard session.purpose == .sync, node.phase == .active, !node.isLeaving(node.slot) else {
      return fail(session.id, .closed, .finish)
    }
    node.streams.close(session.id, .finish)
    let join = joins.index(of: session.owner.joinTicket)
    if names.isEstablished(node), holder.generation < node.id.generation {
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
    if hasAnswered, !names.isEstablished(node), holder == node.id {
      // Yield without a check, which would make the holder raise its generation needlessly.
      return yieldName(to: holder, at: claim.endpoint)
    }
    // If the holder has already answered a peer, this check only informs it of the conflict.
    beginNameCheck(of: holder, at: claim.endpoint, hasAnswered: hasAnswered)
  }

  private func versionMismatch(_ lowest: UInt8, _ highest: UInt8) -> JoinFailure {
    .versionMismatch(lowest: Int(lowest), highest: Int(highest))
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
