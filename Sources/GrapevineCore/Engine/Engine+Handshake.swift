// Runs the stream handshake, which accepts or refuses a peer based on its label, protocol version,
// purpose and name.
extension Engine {
  /// Encodes this node's hello: protocol versions, label, purpose, identity, status and seeds.
  ///
  /// Without an `address`, the hello vouches for its receiver.
  func makeHello(_ purpose: StreamPurpose, to address: Endpoint? = nil) -> [UInt8] {
    var bytes: [UInt8] = []
    Hello(label: node.outbox.label, purpose: purpose, instance: node.instance).write(to: &bytes)
    let head = Section.begin(node.key, in: &bytes)
    Section.write(identity: node.id, to: &bytes)
    Section.write(node.members[node.slot].claim(now: node.clock), to: &bytes)
    if let isolation { Signal.isolation(isolation).write(to: &bytes) }
    admission.introduction(to: address, ownSeeds, node).write(to: &bytes)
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
    guard admits(host: session.endpoint) else {
      node.metrics.drops[.otherHost] += 1
      queries.checkups.record(Stranger(session.endpoint, .otherHost, isDial: true))
      return isInbound
        ? refuse(id, Exclusion.otherHost.refusal) : fail(id, .untrustedNetwork, .abort)
    }
    guard hello.label == node.outbox.label else {
      node.metrics.drops[.wrongLabel] += 1
      // Only a node that looks for a seed has a wrong label; others look for their lost members.
      let other = try? Introduction.find(bytes, inSectionAt: reader)
      let isDial = isInbound && hello.purpose == .sync && other?.isSearching != false
      queries.checkups.recordDrop(.wrongLabel, from: session.endpoint, isDial: isDial)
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
    let other = try Introduction.find(bytes, inSectionAt: reader)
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
    guard hello.instance == node.instance || admit(peer, other, hello.purpose, claim, session)
    else {
      node.metrics.drops[.misdirected] += 1
      return isInbound
        ? refuse(id, Exclusion.otherCluster.refusal) : fail(id, .otherCluster, .abort)
    }
    node.streams.identify(peer, hello.purpose, on: id)
    if section.key != node.key {
      joins.joining.handleHello(of: section.key, section.signal, now: node.clock)
    }
    if let port {
      handleLivenessHello(section.key, from: UInt16(truncatingIfNeeded: port), session)
    } else if isInbound {
      handleInboundHello(hello, peer, claim, section, bytes, id)
    } else {
      handleHelloReply(hello, peer, claim, session)
    }
  }

  /// Returns whether the sender of a hello may go on; an answer has already admitted this node.
  private mutating func admit(
    _ peer: MemberID,
    _ other: Introduction?,
    _ purpose: StreamPurpose,
    _ claim: Section.StatusClaim,
    _ session: StreamSession
  ) -> Bool {
    guard let other else { return false }
    let key = MemberKey(peer)
    if purpose == .ping {
      // Strangers get an answer too, which shows them that their member has ended.
      return !session.isInbound || !peer.name.hasSameBytes(as: node.id.name)
        || admission.isRelated(other, key, at: claim.endpoint, ownSeeds, node)
    }
    if session.isInbound { return review(other, of: key, at: claim.endpoint) }
    guard !admission.wouldBridge(other, key, node) else { return false }
    admission.admit(key, other, at: session.endpoint, ownSeeds, node)
    return true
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
      // The appended limit tells the peer that a retry is pointless.
      var refusal = [RefusalCode.busy.rawValue]
      refusal.appendVarint(UInt64(node.configuration.memberLimit))
      refuse(id, refusal)
      return
    }
    if hello.purpose == .messages, !Courier.mayAcceptStream(&node) {
      return refuse(id, [RefusalCode.busy.rawValue])
    }
    node.streams.enqueue(
      .hello,
      makeHello(hello.purpose),
      on: id
    )
    if hello.purpose == .sync { replication.beginSync(on: id, &node) }
    if [.inquiry, .messages].contains(hello.purpose) { node.streams.begin(.messaging, on: id) }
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
      switch reader.isAtEnd ? nil : Exclusion(rawValue: try reader.byte(bytes)) {
      case nil: fail(session.id, .wrongLabel, .finish)
      case .otherCluster: fail(session.id, .otherCluster, .finish)
      case .otherHost: fail(session.id, .untrustedHost, .finish)
      }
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

  private func versionMismatch(_ lowest: UInt8, _ highest: UInt8) -> JoinFailure {
    .versionMismatch(lowest: Int(lowest), highest: Int(highest))
  }
}
