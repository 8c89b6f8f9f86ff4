// Dispatches each message received on a stream to the part of the engine that handles it.
extension Engine {
  mutating func handle(
    _ kind: FrameKind,
    _ payload: [UInt8],
    on id: StreamID
  ) throws(MalformedDatagram) {
    let bytes = payload.span
    let reader = WireReader(0..<payload.count)
    guard let session = node.streams.find(id) else { return }
    if replication.isSyncing(on: id) { return try handle(kind, bytes, reader, inSync: session) }
    switch (kind, session.phase) {
    case (.hello, .handshake) where session.peerID == nil:
      try handleHello(bytes, reader, session)
    case (.refusal, .handshake) where !session.isInbound:
      try handleRefusal(bytes, reader, session)
    case (.leaveAcknowledged, .handshake) where session.owner == .leave:
      joins.leaving?.recordAck(from: session.peer)
      node.streams.close(id, .finish)
      advanceLeave()
    case (.channel, .messaging) where session.purpose == .messages:
      guard let peer = session.peer else { throw .malformed }
      let record = try ChannelRecord.read(bytes, reader, sharing: payload)
      messaging.handle(record, from: Courier.Peer(key: peer, route: .stream), &node)
    case (.inquiry, .messaging) where session.purpose == .inquiry:
      try handleInquiry(bytes, reader, session)
    default:
      throw .malformed
    }
  }

  // MARK: Syncs

  private mutating func handle(
    _ kind: FrameKind,
    _ bytes: Span<UInt8>,
    _ reader: WireReader,
    inSync session: StreamSession
  ) throws(MalformedDatagram) {
    guard !replication.hasReceivedDone(on: session.id), let peer = session.peer else {
      throw .malformed
    }
    switch kind {
    case .digest:
      let confirmed = try replication.handleDigest(bytes, reader, on: session.id, &node)
      recordConfirmedVersion(confirmed, by: peer)
      // A peer that lacks a part of an update shows an earlier version than its digest names.
      if confirmed == ownVersion || node.members.state(node.slot).updatedAt == 0 {
        queries.replication.confirm(by: peer, version: confirmed ?? 0, &node)
      }
      if !session.isInbound { inquiries.recordStreamReply(from: peer, &node) }
    case .delta:
      try handleSections(bytes, reader, from: peer, on: session.id)
    case .done where bytes.isEmpty:
      if replication.recordDone(on: session.id), session.isInbound { announceUpdate() }
    default:
      throw .malformed
    }
  }

  private mutating func handleSections(
    _ bytes: Span<UInt8>,
    _ start: WireReader,
    from sender: MemberKey,
    on id: StreamID
  ) throws(MalformedDatagram) {
    var reader = start
    while !reader.isAtEnd { _ = try Section.read(bytes, &reader) }
    reader = start
    node.metrics.deltasIn += 1
    let refusedBefore = node.metrics.stateRefused
    var hasProgress = false
    defer {
      if hasProgress {
        replication.forwardOffers(networkHealth, &node)
      } else {
        replication.recordStale(size: FrameKind.headerSize + bytes.count, on: id)
      }
      if node.metrics.stateRefused > refusedBefore {
        replication.recordOverLimit(bytes.count, from: sender, now: node.clock)
      }
    }
    while !reader.isAtEnd {
      let section = try Section.readValidated(bytes, &reader)
      let isNewMember =
        section.key == sender && !node.members.contains(section.key)
        && replication.shouldAnnouncePeer(on: id)
      let refusedCount = node.metrics.stateRefused
      var isNew = apply(section, bytes, via: .exchange, from: sender).hasProgress
      if isNewMember, node.members.contains(section.key) { pushNewMember(section.key) }
      // Applying the section may have superseded this node, which closes all streams.
      guard replication.isSyncing(on: id) else { continue }
      if section.state?.isSnapshot == true {
        isNew = try replication.stage(section, bytes, on: id, &node) || isNew
      }
      if node.metrics.stateRefused > refusedCount {
        replication.recordRefusal(of: section.key, now: node.clock)
      }
      guard isNew else { continue }
      hasProgress = true
      replication.recordProgress(of: section.key, on: id, &node)
    }
  }

  /// Finishes an outbound sync once both sides are done.
  mutating func finishSyncIfDone(_ id: StreamID) {
    guard replication.isSyncDone(on: id), let session = node.streams.find(id),
      !session.isInbound, let peer = session.peerID
    else { return }
    node.streams.close(id, .finish)
    if replication.endSync(on: id) {
      announceUpdate()
      replication.recordSync(with: MemberKey(peer), now: node.clock)
    } else if session.owner == .download {
      replication.recordEmptyDownload(from: MemberKey(peer), now: node.clock)
    }
    guard let ticket = session.owner.joinTicket else { return }
    let isAdmitted = node.members.contains(MemberKey(peer)) || node.hasCapacity(for: peer)
    let outcome: JoinOutcome =
      if !admitsOtherHosts, !node.liveEndpoints.allSatisfy(admits(host:)) {
        .failed(.untrustedNetwork)
      } else {
        isAdmitted ? .joined(peer) : .full(memberLimit: node.configuration.memberLimit)
      }
    joins.finish(ticket, outcome, &node)
  }
}
