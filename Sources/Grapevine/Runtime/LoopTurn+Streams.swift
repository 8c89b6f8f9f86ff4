internal import GrapevineCore
internal import GrapevineTransport

// Accepting.
extension LoopTurn {
  /// The most connections that are accepted in one turn.
  private static let acceptLimit = 16
  /// How long accepting pauses when there is no descriptor for the next connection, which goes on
  /// waiting.
  private static let acceptPause = Duration.milliseconds(100)

  mutating func acceptStreams() {
    guard let sockets = table.sockets else { return }
    for _ in 0..<Self.acceptLimit {
      do {
        let accepted = try sockets.listener.accept()
        table.outages[.listener].failureCount = 0
        guard let accepted else { return }
        take(accepted.connection, from: accepted.source)
      } catch {
        // Without a descriptor to be had, one that was shut down fails in the same way.
        guard error.isExhaustion, sockets.listener.isSound else {
          noteFailure(of: .listener, error)
          guard table.registrations?.listener != nil else { return }
          continue
        }
        pauseAccepting()
        return
      }
    }
  }

  /// Takes a connection that was accepted.
  mutating func take(_ connection: StreamConnection, from source: Endpoint) {
    if driver.mailbox == nil, table.statusServer == nil {
      adopt(connection, from: source)
    } else {
      hold(connection, from: source)
    }
  }

  mutating func resumeAccepting(at now: Instant) {
    guard let resumption = table.acceptResumption, resumption <= now else { return }
    table.acceptResumption = nil
    setAccepting([.readable])
  }

  private mutating func pauseAccepting() {
    driver.metrics.withLock { $0.acceptsExhausted += 1 }
    table.acceptResumption = MonotonicClock.now() + Self.acceptPause
    setAccepting([])
  }

  private func setAccepting(_ interest: Interest) {
    guard let sockets = table.sockets, let listener = table.registrations?.listener else { return }
    context.setInterest(interest, of: sockets.listener, listener)
  }

  /// Gives the engine a stream that somebody opened, and what that has said already.
  mutating func adopt(
    _ connection: StreamConnection,
    from source: Endpoint,
    saying bytes: Span<UInt8>? = nil
  ) {
    var accepted: StreamID?
    feed { engine, now in
      accepted = engine.streamAccepted(from: source, now: now)
    }
    guard let id = accepted else { return }
    add(connection, as: id, isConnecting: false)
    guard let bytes, let stream = table.streams[id] else { return }
    take(bytes, on: stream)
  }
}

// What the engine wants.
extension LoopTurn {
  mutating func perform(_ action: StreamAction) {
    switch action {
    case .open(let id, let endpoint): open(id, endpoint)
    case .send(let id, let bytes):
      guard let stream = table.streams[id] else { return }
      queue(bytes, on: stream)
    case .finish(let id):
      guard let stream = table.streams[id] else { return }
      stream.end = .draining
      stream.expiry = MonotonicClock.now() + driver.streamTimeout
      table.finishingCount += 1
      table.noteUnflushed(stream)
    case .abort(let id):
      guard let stream = table.streams[id] else { return }
      stream.connection.resetOnClose()
      remove(stream)
    case .keep(let id):
      guard let stream = table.streams[id] else { return }
      stream.share = DescriptorShare.take()
      guard stream.share == nil else { return }
      stream.connection.resetOnClose()
      close(stream, .exhausted)
    }
  }

  private mutating func open(_ id: StreamID, _ endpoint: Endpoint) {
    guard let sockets = table.sockets else { return }
    // As when no packet of the connection comes through: the engine hears nothing and gives it up.
    let loss = driver.state.withLock { $0.loss }
    guard loss?.unreachable.contains(endpoint) != true else { return }
    do {
      let connection = try sockets.connect(to: endpoint)
      add(connection, as: id, isConnecting: true)
    } catch {
      report(id, StreamClosure(error))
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
      report(id, StreamClosure(error))
    }
  }

  private mutating func report(_ id: StreamID, _ closure: StreamClosure) {
    feed { engine, now in engine.streamClosed(id, closure, now: now) }
  }

  /// Ends the connection and tells the engine, unless it has finished the stream itself.
  mutating func close(_ stream: OpenStream, _ closure: StreamClosure) {
    remove(stream)
    guard stream.end == .none else { return }
    report(stream.id, closure)
  }

  private mutating func remove(_ stream: OpenStream) {
    context.deregister(stream.connection, stream.registration)
    table.streams[stream.id] = nil
    if stream.end != .none { table.finishingCount -= 1 }
  }
}

// What the sockets bring.
extension LoopTurn {
  mutating func handleStream(_ id: StreamID, _ readiness: Readiness) {
    guard let stream = table.streams[id] else { return }
    if stream.isConnecting {
      finishConnecting(stream)
      return
    }
    if readiness.contains(.writable) { table.noteUnflushed(stream) }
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
    table.noteUnflushed(stream)
    guard stream.end == .none else { return }
    noteConnected(stream.connection)
    let port = stream.connection.localPort ?? 0
    feed { engine, now in engine.streamOpened(stream.id, from: port, now: now) }
  }

  /// Reads one buffer: what is left makes the socket ready again, after others had their turn.
  private mutating func read(_ stream: OpenStream) {
    let buffer = context.streamBuffer
    do {
      switch try stream.connection.read(into: buffer) {
      case .nothing: break
      case .ended:
        close(stream, stream.writeError.map { StreamClosure($0) } ?? .ended)
      case .bytes(let count):
        guard stream.end == .none || stream.seal.isHolding, let start = buffer.baseAddress else {
          return
        }
        take(Span(_unsafeStart: UnsafePointer(start), count: count), on: stream)
      }
    } catch {
      close(stream, StreamClosure(stream.writeError ?? error))
    }
  }

  /// Feeds the engine what a stream brought.
  private mutating func take(_ bytes: Span<UInt8>, on stream: OpenStream) {
    if !stream.hasSaid {
      stream.hasSaid = true
      // Packets go by UDP here.
      guard stream.seal.isOpener || bytes[0] != TunnelFormat.magic else {
        driver.metrics.withLock { $0.tunnelsUnwanted += 1 }
        stream.connection.resetOnClose()
        close(stream, .reset)
        return
      }
    }
    if let sealing = driver.sealing {
      feedOpened(bytes, on: stream, sealing)
      return
    }
    feed(bytes, on: stream)
  }

  /// Feeds the engine what a stream says, once that is in plain.
  mutating func feed(_ plain: Span<UInt8>, on stream: OpenStream) {
    noteFirstWords(plain, on: stream)
    feed { engine, now in engine.streamReceived(stream.id, plain, now: now) }
  }

  /// Lets every stream that has something to write do so once.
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
        // What the peer sent before it broke off is still to be read; then the stream ends.
        stream.writeError = error
        stream.connection.discardQueue()
      }
    } else {
      stream.connection.discardQueue()
    }
    if stream.end == .none {
      let said = stream.seal.noteWritten(written)
      if said > 0 {
        feed { engine, now in engine.streamWrote(stream.id, said, now: now) }
      }
    } else {
      proceedWithEnd(stream, hasWritten: written > 0)
    }
    guard table.streams[stream.id] != nil else { return }
    watch(stream.connection, stream.registration, &stream.interest)
  }

  /// Watches a connection for what it waits for.
  func watch(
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

// The end of streams that the engine has finished.
extension LoopTurn {
  /// The most streams that may have a rest to send, or wait for their peers to end.
  private static let finishingLimit = 64

  private mutating func proceedWithEnd(_ stream: OpenStream, hasWritten: Bool) {
    guard stream.connection.queuedByteCount == 0, !stream.seal.isHolding else {
      if hasWritten { stream.expiry = MonotonicClock.now() + driver.streamTimeout }
      return
    }
    guard stream.end == .draining else { return }
    stream.end = .awaitingPeer
    stream.expiry = MonotonicClock.now() + driver.streamTimeout
    do {
      try stream.connection.shutdownSending()
    } catch {
      // The peer is gone already.
      remove(stream)
    }
  }

  /// Gives up the finished streams that are too many, whatever they wait for.
  private mutating func limitFinishing() {
    while table.finishingCount > Self.finishingLimit, let stream = table.idlestFinished {
      // The kernel would go on holding for the peer what never becomes whole.
      if stream.connection.queuedByteCount > 0 { stream.connection.resetOnClose() }
      remove(stream)
    }
  }

  /// Gives up finished streams that took too long.
  mutating func expireStreams(at now: Instant) {
    guard table.finishingCount > 0 else { return }
    for stream in table.streams.values where stream.expiry <= now {
      remove(stream)
    }
  }
}
