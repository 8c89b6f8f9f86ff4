// Parses incoming datagrams, dispatches them by kind, and limits replies to unknown addresses.
extension Engine {
  /// Handles one incoming datagram.
  package mutating func receive(_ datagram: Span<UInt8>, from source: Endpoint, now: Instant) {
    tick(now)
    node.metrics.packetsIn += 1
    node.metrics.packetBytesIn += datagram.count
    guard !node.isSilent else { return }
    do throws(MalformedDatagram) {
      let header = try PacketHeader.read(datagram, label: node.outbox.label)
      guard header.sender != node.key else {
        node.metrics.drops[.fromSelf] += 1
        checkTwin(at: source)
        return
      }
      let isElsewhere = ration(source, of: header.sender, datagram.count)
      defer { node.outbox.packets.endRation() }
      var reader = WireReader(PacketHeader.size..<datagram.count)
      var isScheduled = false
      var agrees = false
      switch header.kind {
      case .heartbeat:
        let heartbeat = try Heartbeat.read(datagram, &reader)
        node.metrics.heartbeatsIn += 1
        isScheduled = heartbeat.isScheduled
        agrees = heartbeat.fingerprint == node.members.fingerprint
        if isElsewhere, isScheduled { names.noteHeard(header.sender, from: source, &node) }
        takeHeartbeat(heartbeat, agrees: agrees, from: header.sender, at: source)
      case .digest:
        try DigestRange.validate(datagram, reader)
        node.metrics.digestsIn += 1
        let confirmed = antiEntropy.takeDigest(
          datagram,
          reader,
          from: header.sender,
          at: source,
          &node
        )
        noteConfirmed(confirmed, by: header.sender)
      case .delta:
        try Delta.validate(datagram, reader)
        node.metrics.deltasIn += 1
        takeDelta(datagram, reader, from: header.sender, at: source)
      case .push:
        let head = try PushHead.read(datagram, &reader)
        if ChannelSection.isNext(datagram, reader) {
          try messaging.takePush(head, datagram, reader, from: header.sender, &node)
          break
        }
        try PushHead.validate(datagram, reader)
        takePush(head, datagram, reader, from: header.sender, at: source)
      case .ping:
        takePing(try Ping.read(datagram, &reader), from: header.sender, at: source)
      case .pingRequest:
        let request = try PingRequest.read(datagram, &reader)
        inquiries.passOn(request, from: header.sender, at: source, &node)
        detector.noteProbe(of: request.target, by: header.sender, &node)
      case .ack:
        takeAck(try Ping.read(datagram, &reader), datagram, from: header.sender, at: source)
      case .request:
        let (sequence, request) = try Inquiry.readRequest(datagram, &reader)
        takeRequest(request, sequence, from: header.sender, at: source)
      case .reply:
        let (sequence, reply) = try Inquiry.readReply(datagram, &reader)
        takeReply(reply, sequence, from: header.sender, at: source)
      }
      detector.noteHeard(header.sender, isScheduled: isScheduled, &node)
    } catch {
      node.metrics.drops[error.reason] += 1
    }
  }

  private mutating func takeHeartbeat(
    _ heartbeat: Heartbeat,
    agrees: Bool,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    if agrees {
      names.noteAccepted(.byPacket)
      antiEntropy.noteAgreement(with: peer)
      guard let slot = node.members.slot(of: peer) else { return }
      node.members.noteConfirmed(slot, ownVersion)
      // The fingerprints match, yet the replica expects versions that its owner doesn't have.
      if !node.members.isWhole(slot) { node.verifyHighestVersion(slot) }
      return
    }
    // During a flood of updates, ignore early heartbeats unless this node lacks many members.
    let isFarAhead = heartbeat.memberCount - node.members.count > node.configuration.crowdSize
    guard heartbeat.isScheduled || isFarAhead || !isFlooded else { return }
    if antiEntropy.noteDifference(in: heartbeat, from: peer, at: source, &node) {
      Heartbeats.send(to: source, &node)
    }
  }

  /// Limits the reply bytes if `source` is not the sender's known address, and returns whether it
  /// did.
  ///
  /// The source address may be spoofed to direct replies at a victim.
  private mutating func ration(
    _ source: Endpoint,
    of sender: MemberKey,
    _ size: Int
  ) -> Bool {
    if let slot = node.members.slot(of: sender), node.members.endpoint(inSlot: slot) == source {
      return false
    }
    node.outbox.packets.ration(
      source,
      to: max(Self.strangerFactor * size, node.configuration.maximumPacketSize)
    )
    return true
  }

  /// The maximum ratio of reply bytes to request bytes for an unknown source address.
  ///
  /// One full packet is always allowed. A factor of eight lets a digest of all members get a
  /// complete reply, as it would between members. A spoofed packet then gains no more amplification
  /// than it would from a DNS server.
  static var strangerFactor: Int { 8 }

  /// Records the version of this node's state that a peer reported, if any.
  mutating func noteConfirmed(_ version: Version?, by peer: MemberKey) {
    guard let version, let slot = node.members.slot(of: peer) else { return }
    // Version 0 proves nothing, because a peer also sends it for a member that it doesn't know.
    if version > 0 { names.noteAccepted(.byPacket) }
    node.members.noteConfirmed(slot, version)
  }

  private mutating func takeDelta(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from peer: MemberKey,
    at source: Endpoint
  ) {
    var reader = start
    guard let byte = try? reader.byte(bytes) else { return }
    var found = AntiEntropy.Findings()
    // While many members are joining, only the node that each one contacted pushes it.
    let wasCalm =
      node.members.count <= heartbeats.countAtRound && !antiEntropy.catchUp.isUnderWay(node)
    while !reader.isAtEnd {
      guard let section = try? Section.reread(bytes, &reader) else { break }
      let isNewcomer = section.key == peer && !node.members.contains(peer)
      let outcome = apply(section, bytes, by: .exchange, from: peer)
      if isNewcomer, wasCalm, node.members.contains(peer) { pushNewcomer(peer) }
      found.hasProgress = found.hasProgress || outcome.hasProgress
      if outcome.isBehind { found.behind.append(section.key) }
      if outcome.hasTombstone, node.tombstones.mayTell(section.key, now: node.clock) {
        found.tombstones.append(section.key)
      }
    }
    antiEntropy.goOn(after: found, Delta.Flags(rawValue: byte), from: peer, at: source, &node)
    if found.hasProgress { noteUpdate() }
  }
}
