// Streams: opening, bytes in and out, and their end.
extension Engine {
  // MARK: Accepting

  /// Takes an inbound connection, whose bytes come by `streamReceived`.
  package mutating func streamAccepted(from source: Endpoint, now: Instant) -> StreamID {
    tick(now)
    node.metrics.streamsIn += 1
    let id = node.streams.takeID()
    guard !node.isSilent else {
      node.streams.actions.append(.abort(id))
      return id
    }
    guard node.streams.inboundCount < node.configuration.inboundStreamLimit,
      !node.quirks.act(at: .busyListener)
    else {
      node.metrics.streamsRefused += 1
      var session = node.makeSession(id, .inbound, source, .sync)
      session.say(.refusal, [RefusalCode.busy.rawValue])
      if let frame = session.outgoing.nextFrame() { node.streams.actions.append(.send(id, frame)) }
      node.streams.actions.append(.finish(id))
      return id
    }
    node.streams.append(node.makeSession(id, .inbound, source, .sync))
    return id
  }

  // MARK: What the driver reports

  package mutating func streamOpened(_ id: StreamID, now: Instant) {
    tick(now)
    guard let index = node.streams.index(of: id), node.streams[index].phase == .connecting else {
      return
    }
    node.streams[index].phase = .greeting
    node.streams[index].outgoing.greet(hello(node.streams[index].purpose))
    produce(id)
  }

  package mutating func streamReceived(_ id: StreamID, _ bytes: Span<UInt8>, now: Instant) {
    tick(now)
    node.metrics.streamBytesIn += bytes.count
    var offset = 0
    while let index = node.streams.index(of: id) {
      do throws(MalformedDatagram) {
        let start = offset
        let message = try node.streams[index].incoming.assembler.next(bytes, &offset)
        node.streams[index].incoming.readSinceProgress += offset - start
        // A byte now and then does not keep a stream, nor does all that is said by one that does
        // not read: what waits for it takes the place of what waits for others.
        let isRead =
          node.streams[index].outgoing.queued == 0
          || node.streams[index].outgoing.writtenSinceProgress > 0
        if isRead, message != nil || node.streams[index].incoming.readSinceProgress >= 16_384 {
          extendDeadline(index)
        }
        guard let message else { break }
        node.streams[index].incoming.unfinishedSince = nil
        try take(message.kind, message.payload, index)
      } catch {
        node.metrics.drops[error.reason] += 1
        fail(id, .notGrapevine, aborting: true)
      }
    }
    boundUnfinished(id)
    produce(id)
    resumeHeldBack()
  }

  /// Breaks off the messages that have been unfinished for longest, while all together hold too
  /// much.
  private mutating func boundUnfinished(_ id: StreamID) {
    guard let index = node.streams.index(of: id),
      node.streams[index].incoming.assembler.heldSize > FrameKind.sizeLimit
    else {
      return
    }
    if node.streams[index].incoming.unfinishedSince == nil {
      node.streams[index].incoming.unfinishedSince = node.clock
    }
    let limit = max(node.configuration.streamMemoryLimit, node.streams[index].incoming.messageLimit)
    while node.streams.reduce(0, { $0 + $1.incoming.assembler.heldSize }) > limit {
      let oldest = node.streams.min {
        ($0.incoming.unfinishedSince ?? .never) < ($1.incoming.unfinishedSince ?? .never)
      }
      guard let oldest, oldest.incoming.unfinishedSince != nil else { return }
      node.metrics.drops[.limit] += 1
      fail(oldest.id, .interrupted, aborting: true)
    }
  }

  /// Lets those say more that waited while too much was unsent.
  private mutating func resumeHeldBack() {
    for session in node.streams where session.outgoing.isHeldBack { produce(session.id) }
  }

  /// Says that the socket took `count` of the bytes queued.
  package mutating func streamWrote(_ id: StreamID, _ count: Int, now: Instant) {
    tick(now)
    guard let index = node.streams.index(of: id) else { return }
    precondition(
      count <= node.streams[index].outgoing.queued,
      "\(count) of \(node.streams[index].outgoing.queued) written"
    )
    node.streams[index].outgoing.queued -= count
    node.streams[index].outgoing.writtenSinceProgress += count
    // A peer that reads a byte now and then does not keep a stream.
    if node.streams[index].outgoing.queued == 0
      || node.streams[index].outgoing.writtenSinceProgress >= 16_384
    {
      extendDeadline(index)
    }
    produce(id)
    resumeHeldBack()
  }

  package mutating func streamClosed(
    _ id: StreamID,
    _ closure: StreamClosure,
    now: Instant
  ) {
    tick(now)
    defer { resumeHeldBack() }
    guard let index = node.streams.index(of: id) else { return }
    let session = node.streams[index]
    if session.direction == .inbound, session.sync.hasReceivedDone || session.purpose != .sync {
      node.streams.drop(id, aborting: false, tellsDriver: false)
      return
    }
    let failure: JoinFailure =
      switch closure {
      case .refused: .refused
      case .unreachable: .unreachable
      case .timedOut: .timedOut
      case .ended, .reset: .interrupted
      case .exhausted: .busy
      }
    fail(id, failure, aborting: false, tellsDriver: false)
  }

  // MARK: Time

  var streamDeadline: Instant {
    guard !PlantedFault.neverCloseStream.isPlanted else { return .never }
    return node.streams.reduce(.never) { min($0, $1.deadline) }
  }

  mutating func expireStreams() {
    guard !PlantedFault.neverCloseStream.isPlanted else { return }
    for session in node.streams where node.clock >= session.deadline {
      fail(session.id, .timedOut, aborting: true)
    }
    resumeHeldBack()
  }

  private mutating func extendDeadline(_ index: Int) {
    node.streams[index].outgoing.writtenSinceProgress = 0
    node.streams[index].incoming.readSinceProgress = 0
    guard ![.ping, .inquiry].contains(node.streams[index].purpose) else { return }
    node.streams[index].deadline = node.clock + node.configuration.streamTimeout
  }

  // MARK: Bytes out

  /// Says what there is to say on a stream, as far as the queue's limit lets it.
  mutating func produce(_ id: StreamID) {
    while let index = node.streams.index(of: id), node.sendFrames(index),
      AntiEntropy.prepareMessage(index, &node)
    {
      // Drawn for each message and not for each piece, so that large states come through.
      if node.quirks.act(at: .brokenStream) { return fail(id, .interrupted, aborting: true) }
    }
    finishSyncIfDone(id)
  }

  // MARK: The end

  /// Ends a stream that did not do its work, and lets what waited for it know.
  mutating func fail(
    _ id: StreamID,
    _ failure: JoinFailure,
    aborting: Bool,
    tellsDriver: Bool = true
  ) {
    guard let index = node.streams.index(of: id) else { return }
    let session = node.streams[index]
    node.metrics.streamsFailed += 1
    node.streams.drop(id, aborting: aborting, tellsDriver: tellsDriver)
    if session.sync.hasProgress { noteUpdate() }
    if let ticket = session.ticket { joins.finish(ticket, .failed(failure), &node) }
    if failure == .busy, session.purpose == .sync, let peer = session.peer {
      antiEntropy.noteBusy(peer, &node)
    }
    let isConnected = session.phase != .connecting
    if let check = names.check, check.stream == id {
      if failure == .busy { return carryOut(names.putOffCheck(&node)) }
      if failure == .closed, check.hasAnswered {
        // It had the name a moment ago, and says itself that it stops.
        names.outliveRival()
        return joins.resume(at: node.clock.advanced(by: node.shortPause))
      }
    }
    answer(names.takeAnswer(by: id, .failure(failure), isConnected: isConnected, &node))
    finishPurpose(of: id, isAlive: false)
  }

  /// Lets a name check or a leave go on after one of its streams.
  mutating func finishPurpose(of id: StreamID, isAlive: Bool) {
    if names.check?.stream == id { carryOut(names.finishCheck(isAlive: isAlive, &node)) }
    if joins.leaving?.noteEnded(id) == true { advanceLeave() }
  }
}
