// Handles the driver's stream events, and routes each stream's outcome to the part that opened it.
extension Engine {
  /// Registers an inbound connection, whose data then arrives through `streamReceived`.
  package mutating func streamAccepted(from source: Endpoint, now: Instant) -> StreamID {
    tick(now)
    node.metrics.streamsIn += 1
    guard !node.isSuperseded else { return node.streams.reject(reason: nil) }
    guard node.streams.inboundCount < node.configuration.inboundStreamLimit,
      !node.injectedFaults.fires(at: .busyListener)
    else {
      node.metrics.streamsRefused += 1
      return node.streams.reject(reason: .busy)
    }
    return node.streams.add(.sync, with: source, for: .peer, now: node.clock)
  }

  /// Starts the handshake on an outbound connection that was established from local port `port`.
  package mutating func streamOpened(_ id: StreamID, from port: UInt16 = 0, now: Instant) {
    tick(now)
    guard let session = node.streams.find(id), session.phase == .connecting else { return }
    detector.recordConnection(session, &node)
    // A process with this node's name can't know it as a member.
    let vouches =
      [.nameCheck, .announcement].contains(session.owner)
      || joins.index(of: session.owner.joinTicket).map { joins.pending[$0].mergesClusters } == true
    var payload = makeHello(session.purpose, to: vouches ? nil : session.endpoint)
    if session.purpose == .liveness { payload.appendFixed(UInt64(port), size: 2) }
    node.streams.beginHandshake(payload, on: id)
    produceOutput(id)
  }

  package mutating func streamReceived(_ id: StreamID, _ bytes: Span<UInt8>, now: Instant) {
    tick(now)
    node.metrics.streamBytesIn += bytes.count
    if !node.streams.isOpen(id) { liveness.handleBytes(on: id, &node) }
    replication.recordReceived(bytes.count, on: id, &node)
    var offset = 0
    do throws(MalformedDatagram) {
      while let message = try node.streams.read(bytes, &offset, on: id, now: node.clock) {
        try handle(message.kind, message.payload, on: id)
      }
    } catch {
      node.metrics.drops[error.reason] += 1
      if bytes.count > 1, bytes[0] == PacketHeader.sealedMagic, bytes[1] == PacketHeader.version,
        let source = address(of: id)
      {
        queries.checkups.recordDrop(.sealed, from: source, isDial: true)
      }
      fail(id, .notGrapevine, .abort)
    }
    if node.streams.recordIncomplete(on: id, now: node.clock) {
      while let oldest = node.streams.evictionCandidate {
        node.metrics.drops[.limit] += 1
        fail(oldest, .interrupted, .abort)
      }
    }
    produceOutput(id)
    resumeStreams()
  }

  /// Records that the socket accepted `count` of the queued bytes.
  package mutating func streamWrote(_ id: StreamID, _ count: Int, now: Instant) {
    tick(now)
    guard let session = node.streams.find(id) else { return }
    node.streams.recordWritten(count, on: id, now: node.clock)
    produceOutput(id)
    if session.purpose == .messages, let peer = session.peer {
      messaging.resumeStream(to: peer, &node)
    }
    resumeStreams()
  }

  package mutating func streamClosed(_ id: StreamID, _ closure: StreamClosure, now: Instant) {
    tick(now)
    defer { resumeStreams() }
    guard let session = node.streams.find(id) else { return handleLivenessClose(closure, on: id) }
    guard session.isInbound, session.purpose != .sync || replication.hasReceivedDone(on: id) else {
      return fail(id, JoinFailure(closure), .alreadyClosed)
    }
    node.streams.close(id, .alreadyClosed)
    replication.endSync(on: id)
  }

  // MARK: Timeouts

  var streamDeadline: Instant {
    Mutation.neverCloseStream.isEnabled ? .never : node.streams.nextDue
  }

  mutating func expireStreams() {
    guard !Mutation.neverCloseStream.isEnabled else { return }
    for session in node.streams where node.clock >= session.deadline {
      fail(session.id, .timedOut, .abort)
    }
    resumeStreams()
  }

  // MARK: Output

  /// Produces and flushes a stream's outgoing data, up to the queue limit.
  mutating func produceOutput(_ id: StreamID) {
    while node.flush(id), replication.prepareMessage(on: id, &node) {
      // The fault fires per message, not per frame, so that large states still get through.
      if node.injectedFaults.fires(at: .brokenStream) { return fail(id, .interrupted, .abort) }
    }
    finishSyncIfDone(id)
  }

  /// Continues the streams that have waited for memory, or for their turn to download.
  mutating func resumeStreams() {
    for id in node.streams.throttled { produceOutput(id) }
    while let id = replication.nextDownload(&node) { produceOutput(id) }
  }

  // MARK: Outcomes

  /// Closes a failed stream, and notifies its owner.
  mutating func fail(_ id: StreamID, _ failure: JoinFailure, _ end: Streams.CloseMode) {
    guard let session = node.streams.close(id, end) else { return }
    node.metrics.streamsFailed += 1
    if replication.endSync(on: id) { announceUpdate() }
    switch session.owner {
    case .join(let ticket): joins.finish(ticket, .failed(failure), &node)
    case .liveness: liveness.handleFailure(failure, of: session, &node)
    case .exitCheck: detector.exits.handle(.failure(failure), of: id, &node)
    case .voterCheck: handleVoterCheck(.failure(failure), on: id)
    case .checkup:
      if failure == .busy, let peer = session.peer {
        queries.checkups.handleStreamAnswer(from: peer)
      }
    case .leave: finishLeaveStream(id)
    case .nameCheck: handleNameCheckFailure(failure)
    case .takeover:
      let isConnected = session.phase != .connecting
      completeTakeover(
        names.handleStreamResult(on: id, .failure(failure), isConnected: isConnected, &node)
      )
    case .download: replication.handleFailedDownload(from: session.peer, &node)
    case .peer, .antiEntropy, .inquiries, .courier, .probe, .muteCheck, .reachability,
      .announcement:
      break
    }
    if failure == .busy, session.purpose == .sync, let peer = session.peer {
      replication.recordBusy(peer, &node)
    }
  }

  /// Closes a ping stream that `peer` has answered, and notifies its owner.
  mutating func finishPing(_ session: StreamSession, by peer: MemberID, isSelf: Bool) {
    let key = MemberKey(peer)
    node.streams.close(session.id, .finish)
    if !isSelf { detector.muteCheck.end(&node) }
    // The address is another address of this node, so it is useless as a seed.
    if isSelf { heartbeats.removeSeeds { $0 == session.endpoint } }
    switch session.owner {
    case .reachability: queries.reachability.handleStreamReply(on: session.id, from: key, &node)
    case .checkup where key == session.peer: queries.checkups.handleStreamAnswer(from: key)
    case .probe: handleProbeAnswer(on: session.id, from: key)
    case .exitCheck: detector.exits.handle(.success(key), of: session.id, &node)
    case .voterCheck: handleVoterCheck(.success(key), on: session.id)
    case .takeover where !isSelf:
      completeTakeover(names.handleStreamResult(on: session.id, .success(key), &node))
    case .nameCheck:
      let hasSameName = !isSelf && peer.name.hasSameBytes(as: node.id.name)
      if hasSameName { names.updateCompetitor(peer) }
      applyNameDecision(names.finishCheck(isAlive: hasSameName, &node))
    default: break
    }
  }
}

extension JoinFailure {
  fileprivate init(_ closure: StreamClosure) {
    self =
      switch closure {
      case .refused: .refused
      case .unreachable: .unreachable
      case .timedOut: .timedOut
      case .ended, .reset: .interrupted
      case .exhausted: .busy
      }
  }
}
