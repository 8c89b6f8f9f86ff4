// Parses incoming datagrams, dispatches them by kind, and limits replies to unknown addresses.
extension Engine {
  /// Handles one incoming datagram.
  package mutating func receive(_ datagram: Span<UInt8>, from source: Endpoint, now: Instant) {
    tick(now)
    node.metrics.packetsIn += 1
    node.metrics.packetBytesIn += datagram.count
    guard admission.admits(host: source) else { return refuseHost(of: datagram, at: source) }
    guard !node.isSuperseded else { return }
    do throws(MalformedDatagram) {
      let header = try PacketHeader.read(datagram, label: node.outbox.label)
      guard header.sender != node.key else {
        node.metrics.drops[.fromSelf] += 1
        checkForDuplicate(at: source)
        return
      }
      try handle(header, datagram, from: source)
    } catch {
      node.metrics.drops[error.reason] += 1
      queries.checkups.recordDrop(error, from: source, isDial: false)
    }
  }

  @inline(__always)
  private mutating func handle(
    _ header: PacketHeader,
    _ datagram: Span<UInt8>,
    from source: Endpoint
  ) throws(MalformedDatagram) {
    let isUnexpectedSource = limitReplies(source, of: header.sender, datagram.count)
    defer { node.outbox.packets.clearQuota() }
    // Pings and channel records name their receiver, and acks and replies answer this node.
    let isUnknown = isUnexpectedSource && !admission.knows(header.sender, node)
    var reader = WireReader(PacketHeader.size..<datagram.count)
    var isScheduled = false
    switch header.kind {
    case .heartbeat:
      let heartbeat = try Heartbeat.read(datagram, &reader)
      if isUnknown { return askForIntroduction(of: header.sender, at: source) }
      node.metrics.heartbeatsIn += 1
      isScheduled = heartbeat.isScheduled
      if isUnexpectedSource, isScheduled {
        names.handleUnexpectedSource(header.sender, from: source, &node)
      }
      handleHeartbeat(heartbeat, from: header.sender, at: source)
    case .digest:
      try DigestRange.validate(datagram, reader)
      if isUnknown { return askForIntroduction(of: header.sender, at: source) }
      node.metrics.digestsIn += 1
      handleDigest(datagram, reader, from: header.sender, at: source)
    case .delta:
      try Delta.validate(datagram, reader)
      if isUnknown { return askForIntroduction(of: header.sender, at: source) }
      node.metrics.deltasIn += 1
      handleDelta(datagram, reader, from: header.sender, at: source)
    case .push:
      let head = try PushHeader.read(datagram, &reader)
      if ChannelSection.isPresent(datagram, reader) {
        let detour = detector.detour(to: head.arc, node)
        try messaging.handlePush(head, datagram, reader, from: header.sender, via: detour, &node)
        break
      }
      try PushHeader.validate(datagram, reader)
      if isUnknown { return askForIntroduction(of: header.sender, at: source) }
      handlePush(head, datagram, reader, from: header.sender, at: source)
    case .ping:
      let ping = try Ping.read(datagram, &reader)
      handlePing(ping, try ping.introduction(in: datagram), from: header.sender, at: source)
    case .pingRequest:
      let request = try PingRequest.read(datagram, &reader)
      inquiries.forward(request, from: header.sender, at: source, &node)
      detector.handlePeerProbe(of: request.target, by: header.sender, &node)
    case .ack:
      let ack = try Ping.read(datagram, &reader)
      let introduction = try ack.introduction(in: datagram)
      if ack.sequence == introductionSequence, ack.target == header.sender {
        handleIntroduction(introduction, in: ack, at: source)
      } else {
        handleAck(ack, datagram, from: header.sender, at: source)
      }
    case .request:
      let (sequence, request) = try Inquiry.readRequest(datagram, &reader)
      if isUnknown { return askForIntroduction(of: header.sender, at: source) }
      if isUnexpectedSource { node.connections.relayAddress = source }
      handleRequest(request, sequence, from: header.sender, at: source)
    case .reply:
      let (sequence, reply) = try Inquiry.readReply(datagram, &reader)
      if isUnexpectedSource, !isUnknown { node.connections.relayAddress = source }
      handleReply(reply, sequence, from: header.sender, at: source)
    }
    detector.recordHeard(header.sender, isScheduled: isScheduled, &node)
  }

  @inline(never)
  private mutating func refuseHost(of datagram: Span<UInt8>, at source: Endpoint) {
    node.metrics.drops[.otherHost] += 1
    guard (try? PacketHeader.read(datagram, label: node.outbox.label)) != nil else { return }
    queries.checkups.record(Stranger(source, .otherHost, isDial: false))
  }

  private mutating func handleHeartbeat(
    _ heartbeat: Heartbeat,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    if heartbeat.fingerprint == node.members.fingerprint {
      names.markAccepted(.byPacket)
      replication.handleAgreement(with: peer)
      guard let slot = node.members.slot(of: peer) else { return }
      node.members.recordConfirmedVersion(slot, ownVersion)
      // The fingerprints match, so an incomplete replica is waiting for versions that its owner
      // doesn't have. Have the owner check the highest of those versions.
      if !node.members.isWhole(slot) { node.verifyHighestVersion(slot) }
      return
    }
    // During a flood of updates, ignore early heartbeats unless this node lacks many members.
    let isFarAhead =
      heartbeat.memberCount - node.members.count > node.configuration.catchUpThreshold
    // An unknown sender may have no other way to this node, and may take the same locks meanwhile.
    guard heartbeat.isScheduled || isFarAhead || !isFlooded || !node.members.contains(peer) else {
      return
    }
    // The return of the peer, or the refutation of a suspect, may depend on this exchange.
    let isUrgent = detector.suspicions.count > 0 || !node.members.isLive(peer)
    let isPeerFarBehind = replication.handleMismatch(
      in: heartbeat,
      from: peer,
      at: source,
      isUrgent: isUrgent,
      &node
    )
    if isPeerFarBehind { Heartbeats.send(to: source, &node) }
  }

  private mutating func handleDigest(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    let network = networkHealth
    let version = replication.handleDigest(bytes, start, from: peer, at: source, network, &node)
    recordConfirmedVersion(version, by: peer)
  }

  /// Limits the size of replies if `source` is not the sender's known address.
  ///
  /// The source address may be spoofed to direct replies at a victim. Returns whether a limit was
  /// set.
  private mutating func limitReplies(
    _ source: Endpoint,
    of sender: MemberKey,
    _ size: Int
  ) -> Bool {
    if let slot = node.members.slot(of: sender), node.members.endpoint(inSlot: slot) == source {
      return false
    }
    node.outbox.packets.setQuota(
      for: source,
      to: max(Self.amplificationLimit * size, node.configuration.maximumPacketSize)
    )
    return true
  }

  /// The maximum ratio of reply bytes to request bytes for an unknown source address.
  ///
  /// One full packet is always allowed. A factor of eight lets a digest of all members get a
  /// complete reply, as it would between members. A spoofed packet then gains no more amplification
  /// than it would from a DNS server.
  static var amplificationLimit: Int { 8 }

  /// Records the version of this node's state that a peer reported, if any.
  mutating func recordConfirmedVersion(_ version: Version?, by peer: MemberKey) {
    guard let version, let slot = node.members.slot(of: peer) else { return }
    // Version 0 doesn't prove acceptance, because a peer also reports 0 for an unknown member.
    if version > 0 { names.markAccepted(.byPacket) }
    node.members.recordConfirmedVersion(slot, version)
  }
}
