internal import GrapevineCore
internal import GrapevineTransport

// Accepts, opens, reads, flushes and closes the TCP connections behind the engine's streams.
extension LoopTurn {
  /// The maximum number of connections accepted in one turn.
  private static let acceptLimit = 16
  /// How long to suspend accepting when descriptors run out; connections wait in the listen
  /// backlog.
  private static let acceptRetryDelay = Duration.milliseconds(100)

  mutating func acceptStreams() {
    guard let sockets = table.sockets else { return }
    for _ in 0..<Self.acceptLimit {
      do {
        let accepted = try sockets.listener.accept()
        table.outages[.listener].failureCount = 0
        guard let accepted else { return }
        handleAccepted(accepted.connection, from: accepted.source)
      } catch {
        // Check the listener's health too: when descriptors run out, even a listener that was shut
        // down reports exhaustion.
        guard error.isExhaustion, sockets.listener.isUsable else {
          recordFailure(of: .listener, error)
          guard table.registrations?.listener != nil else { return }
          continue
        }
        suspendAccepting()
        return
      }
    }
  }

  /// Passes a new connection to the engine, or waits for its first bytes if it may be a tunnel or
  /// HTTP.
  mutating func handleAccepted(_ connection: StreamConnection, from source: Endpoint) {
    if driver.mailbox == nil, table.statusServer == nil {
      adopt(connection, from: source)
    } else {
      awaitFirstBytes(connection, from: source)
    }
  }

  mutating func resumeAccepting(at now: Instant) {
    guard let resumeTime = table.acceptResumeTime, resumeTime <= now else { return }
    table.acceptResumeTime = nil
    setAccepting([.readable])
  }

  private mutating func suspendAccepting() {
    driver.metrics.withLock { $0.acceptsExhausted += 1 }
    driver.state.withLock { $0.delegate }?.descriptorsRanOut()
    table.acceptResumeTime = MonotonicClock.now() + Self.acceptRetryDelay
    setAccepting([])
  }

  private func setAccepting(_ interest: Interest) {
    guard let sockets = table.sockets, let listener = table.registrations?.listener else { return }
    context.setInterest(interest, of: sockets.listener, listener)
  }

  /// Passes an inbound stream to the engine, along with any bytes already read from it.
  mutating func adopt(
    _ connection: StreamConnection,
    from source: Endpoint,
    initialBytes bytes: Span<UInt8>? = nil
  ) {
    var accepted: StreamID?
    feed { engine, now in
      accepted = engine.streamAccepted(from: source, now: now)
    }
    guard let id = accepted else { return }
    add(connection, as: id, isConnecting: false)
    guard let bytes, let stream = table.streams[id] else { return }
    receive(bytes, on: stream)
  }
}

// MARK: Stream actions
extension LoopTurn {
  mutating func perform(_ action: StreamAction) {
    switch action {
    case .open(let id, let endpoint): open(id, endpoint)
    case .send(let id, let bytes):
      guard let stream = table.streams[id] else { return }
      send(bytes, on: stream)
    case .finish(let id):
      guard let stream = table.streams[id] else { return }
      stream.shutdown = .draining
      stream.expiry = MonotonicClock.now() + driver.streamTimeout
      table.finishingCount += 1
      table.markUnflushed(stream)
    case .abort(let id):
      guard let stream = table.streams[id] else { return }
      stream.connection.resetOnClose()
      remove(stream)
    case .keepOpen(let id):
      guard let stream = table.streams[id] else { return }
      stream.share = DescriptorPermit.acquire()
      guard stream.share == nil else { return }
      stream.connection.resetOnClose()
      close(stream, .exhausted)
    }
  }

  private mutating func open(_ id: StreamID, _ endpoint: Endpoint) {
    guard let sockets = table.sockets else { return }
    // Simulate an unreachable host: the connection never completes, and the engine times it out.
    let loss = driver.state.withLock { $0.loss }
    guard loss?.unreachable.contains(endpoint) != true else { return }
    do {
      let connection = try sockets.connect(to: endpoint)
      add(connection, as: id, isConnecting: true)
    } catch {
      reportClosed(id, StreamClosure(error))
    }
  }

  private mutating func add(_ connection: StreamConnection, as id: StreamID, isConnecting: Bool) {
    guard let client = table.registrations?.client else { return }
    let interest: Interest = isConnecting ? .writable : .readable
    let source = EventSource.stream(id).rawValue
    do {
      let registration = try context.register(connection, interest, as: source, for: client)
      table.streams[id] = OpenStream(
        id: id,
        connection: connection,
        registration: registration,
        interest: interest,
        isConnecting: isConnecting
      )
    } catch {
      reportClosed(id, StreamClosure(error))
    }
  }

  private mutating func reportClosed(_ id: StreamID, _ closure: StreamClosure) {
    feed { engine, now in engine.streamClosed(id, closure, now: now) }
  }

  /// Closes the connection, and notifies the engine if the engine still uses the stream.
  mutating func close(_ stream: OpenStream, _ closure: StreamClosure) {
    remove(stream)
    guard stream.shutdown == .none else { return }
    reportClosed(stream.id, closure)
  }

  private mutating func remove(_ stream: OpenStream) {
    context.deregister(stream.connection, stream.registration)
    table.streams[stream.id] = nil
    if stream.shutdown != .none { table.finishingCount -= 1 }
  }
}

// MARK: Reading and writing
extension LoopTurn {
  mutating func handleStream(_ id: StreamID, _ readiness: Readiness) {
    guard let stream = table.streams[id] else { return }
    if stream.isConnecting {
      finishConnecting(stream)
      return
    }
    if readiness.contains(.writable) { table.markUnflushed(stream) }
    guard readiness.contains(.readable) || readiness.contains(.failed) else { return }
    read(stream)
  }

  private mutating func finishConnecting(_ stream: OpenStream) {
    do {
      try stream.connection.checkConnected()
    } catch {
      close(stream, StreamClosure(error))
      return
    }
    stream.isConnecting = false
    table.markUnflushed(stream)
    guard stream.shutdown == .none else { return }
    adoptLocalAddress(of: stream.connection)
    let port = stream.connection.localPort ?? 0
    feed { engine, now in engine.streamOpened(stream.id, from: port, now: now) }
  }

  /// Reads at most one buffer, for fairness; remaining bytes make the socket ready again.
  private mutating func read(_ stream: OpenStream) {
    let buffer = context.streamBuffer
    do {
      switch try stream.connection.read(into: buffer) {
      case .wouldBlock: break
      case .ended
      where stream.share != nil && stream.connection.substituteStream?.endMeansExit == false:
        close(stream, .reset)
      case .ended:
        close(stream, stream.writeError.map { StreamClosure($0) } ?? .ended)
      case .bytes(let count):
        guard stream.shutdown == .none || stream.seal.hasPendingFrames else { return }
        let received = UnsafeBufferPointer(rebasing: buffer[..<count])
        receive(received.span, on: stream)
      }
    } catch {
      close(stream, StreamClosure(stream.writeError ?? error))
    }
  }

  /// Handles bytes read from a stream: rejects tunnels, decrypts, and feeds the engine.
  private mutating func receive(_ bytes: Span<UInt8>, on stream: OpenStream) {
    if !stream.hasReceivedBytes {
      stream.hasReceivedBytes = true
      // This node sends packets over UDP, so it rejects inbound tunnels.
      guard stream.seal.isOpener || bytes[0] != TunnelFormat.magic else {
        driver.metrics.withLock { $0.tunnelsUnwanted += 1 }
        stream.connection.resetOnClose()
        close(stream, .reset)
        return
      }
    }
    if let sealing = driver.sealing {
      openAndFeed(bytes, on: stream, sealing)
      return
    }
    feed(bytes, on: stream)
  }

  /// Feeds a stream's plaintext to the engine, about one frame at a time.
  mutating func feed(_ plain: Span<UInt8>, on stream: OpenStream) {
    inspectFirstBytes(plain, on: stream)
    for start in stride(from: 0, to: plain.count, by: FrameKind.payloadLimit) {
      let range = start..<min(start + FrameKind.payloadLimit, plain.count)
      driver.yieldToCaller()
      feed { engine, now in engine.streamReceived(stream.id, plain.extracting(range), now: now) }
    }
  }

  /// Makes one attempt to flush each stream that has queued bytes.
  mutating func flushStreams() {
    var waiting: [StreamID] = []
    swap(&waiting, &table.unflushed)
    for id in waiting {
      guard let stream = table.streams[id] else { continue }
      stream.isUnflushed = false
      flush(stream)
    }
    limitFinishing()
  }

  private mutating func flush(_ stream: OpenStream) {
    guard !stream.isConnecting else { return }
    var written = 0
    if stream.writeError == nil {
      do {
        written = try stream.connection.flush()
      } catch {
        // Keep the stream open until the bytes that the peer already sent have been read.
        stream.writeError = error
        stream.connection.discardQueue()
      }
    } else {
      stream.connection.discardQueue()
    }
    if stream.shutdown == .none {
      let plainCount = stream.seal.recordWritten(written)
      if plainCount > 0 {
        driver.yieldToCaller()
        feed { engine, now in engine.streamWrote(stream.id, plainCount, now: now) }
      }
    } else {
      continueShutdown(stream, hasWritten: written > 0)
    }
    guard table.streams[stream.id] != nil else { return }
    updateInterest(stream.connection, stream.registration, &stream.interest)
  }

  /// Updates a connection's poll interest: always readable, and writable while bytes are queued.
  func updateInterest(
    _ connection: StreamConnection,
    _ registration: RegistrationID,
    _ interest: inout Interest
  ) {
    let wanted: Interest = connection.queuedByteCount > 0 ? [.readable, .writable] : .readable
    guard interest != wanted else { return }
    interest = wanted
    context.setInterest(wanted, of: connection, registration)
  }
}

// MARK: Graceful shutdown
extension LoopTurn {
  /// The maximum number of finished streams that may be flushing or waiting for the peer to close.
  private static let finishingLimit = 64

  private mutating func continueShutdown(_ stream: OpenStream, hasWritten: Bool) {
    guard stream.connection.queuedByteCount == 0, !stream.seal.hasPendingFrames else {
      if hasWritten { stream.expiry = MonotonicClock.now() + driver.streamTimeout }
      return
    }
    guard stream.shutdown == .draining else { return }
    stream.shutdown = .awaitingPeer
    stream.expiry = MonotonicClock.now() + driver.streamTimeout
    do {
      try stream.connection.shutdownSending()
    } catch {
      // The peer has already disconnected.
      remove(stream)
    }
  }

  /// Drops finished streams while there are more than `finishingLimit`, even if they have unsent
  /// bytes.
  private mutating func limitFinishing() {
    while table.finishingCount > Self.finishingLimit, let stream = table.finishedStreamToEvict {
      // Reset the connection, or the kernel would keep buffering a message that can never complete.
      if stream.connection.queuedByteCount > 0 { stream.connection.resetOnClose() }
      remove(stream)
    }
  }

  /// Drops finished streams whose shutdown has timed out.
  mutating func expireStreams(at now: Instant) {
    guard table.finishingCount > 0 else { return }
    for stream in table.streams.values where stream.expiry <= now {
      remove(stream)
    }
  }
}
