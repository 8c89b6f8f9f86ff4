internal import GrapevineCore
internal import GrapevineTransport

// Classifies inbound connections as tunnel, stream or HTTP by their first bytes, and reads inbound
// tunnels. Only a node without a UDP socket or with a status page needs this.
extension LoopTurn {
  /// The maximum number of bytes read from a tunnel in one turn.
  ///
  /// With this limit, a busy tunnel delays the others about as long as a batch of 64 datagrams
  /// would.
  private static let turnLimit = 2_048

  /// Holds an accepted connection until its first bytes arrive, so that the engine sees only
  /// streams.
  mutating func hold(_ connection: StreamConnection, from source: Endpoint) {
    guard let client = table.registrations?.client else { return }
    makeRoom(isOpen: false)
    let number = table.tunnels.makeNumber()
    let eventSource = EventSource.inboundTunnel(number).rawValue
    do {
      let registration =
        try context.register(connection, .readable, as: eventSource, for: client)
      let now = MonotonicClock.now()
      table.tunnels.add(
        InboundTunnel(number, connection, registration, from: source, at: now)
      )
    } catch {
      driver.metrics.withLock { $0.acceptsFailed += 1 }
    }
  }

  mutating func handleInboundTunnel(_ number: UInt64) {
    guard let tunnel = table.tunnels.inbound[number] else { return }
    let buffer = UnsafeMutableBufferPointer(rebasing: context.streamBuffer[..<Self.turnLimit])
    do {
      switch try tunnel.connection.read(into: buffer) {
      case .nothing: break
      case .ended: close(tunnel)
      case .bytes(let count):
        guard let start = buffer.baseAddress else { return }
        let bytes = Span(_unsafeStart: UnsafePointer(start), count: count)
        if !tunnel.hasBegun, let server = table.statusServer, HTTPRequest.begins(bytes) {
          close(tunnel)
          server.take((tunnel.connection, tunnel.source, Array(buffer[..<count])))
        } else if tunnel.hasBegun || bytes[0] == TunnelFormat.magic && driver.mailbox != nil {
          tunnel.hasBegun = true
          take(bytes, from: tunnel)
        } else {
          close(tunnel)
          adopt(tunnel.connection, from: tunnel.source, saying: bytes)
        }
      }
    } catch {
      close(tunnel)
    }
  }

  /// Parses packets from a tunnel's bytes, and feeds them to the engine like UDP datagrams.
  private mutating func take(_ bytes: Span<UInt8>, from tunnel: InboundTunnel) {
    // Many busy tunnels make a loop iteration long, so run overdue engine timers now.
    if driver.state.withLock({ $0.knownDeadline }) <= MonotonicClock.now() {
      feed { engine, now in engine.advance(to: now) }
    }
    let inbox = context.inbox
    var offset = 0
    while offset < bytes.count {
      inbox.removeAll()
      let wasOpen = tunnel.isOpen
      let heldBefore = tunnel.reader.heldByteCount
      var isMalformed = false
      do throws(MalformedTunnel) {
        try tunnel.reader.read(bytes, &offset, into: inbox)
      } catch {
        isMalformed = true
      }
      table.tunnels.heldByteCount += tunnel.reader.heldByteCount - heldBefore
      if inbox.count > 0 {
        tunnel.lastUse = MonotonicClock.now()
        feedPackets(inbox)
      }
      guard !isMalformed else {
        driver.metrics.withLock { $0.tunnelsMalformed += 1 }
        refuse(tunnel)
        return
      }
      if !wasOpen, tunnel.isOpen, !accept(tunnel) { return }
    }
    if tunnel.reader.hasCheck {
      tunnel.reader.hasCheck = false
      guard answer(tunnel, [TunnelFormat.confirmation]) else { return }
    }
    guard let holder = table.tunnels.holderInExcess else { return }
    driver.metrics.withLock { $0.tunnelsDisplaced += 1 }
    refuse(holder)
  }

  /// Acknowledges the sender's preamble; returns whether the tunnel is still open.
  private mutating func accept(_ tunnel: InboundTunnel) -> Bool {
    guard answer(tunnel, TunnelFormat.acceptance) else { return false }
    tunnel.lastUse = MonotonicClock.now()
    table.tunnels.look(at: tunnel.expiry(table.tunnels.limits))
    makeRoom(isOpen: true, besides: tunnel)
    driver.metrics.withLock { $0.tunnelsTaken += 1 }
    // The sender is evidently reachable again, so clear any back-off for it.
    if let sender = tunnel.reader.sender { table.tunnels.endPause(sender) }
    return true
  }

  /// Writes to the sender, and resets the tunnel if the write is short; returns whether it is open.
  private mutating func answer(_ tunnel: InboundTunnel, _ bytes: [UInt8]) -> Bool {
    tunnel.connection.enqueue(bytes)
    guard (try? tunnel.connection.flush()) != bytes.count else { return true }
    refuse(tunnel)
    return false
  }

  private mutating func makeRoom(isOpen: Bool, besides newcomer: InboundTunnel? = nil) {
    guard let excess = table.tunnels.inboundInExcess(isOpen: isOpen, besides: newcomer) else {
      return
    }
    driver.metrics.withLock { $0.tunnelsDisplaced += 1 }
    refuse(excess)
  }

  private mutating func refuse(_ tunnel: InboundTunnel) {
    tunnel.connection.resetOnClose()
    close(tunnel)
  }

  mutating func close(_ tunnel: InboundTunnel) {
    context.deregister(tunnel.connection, tunnel.registration)
    table.tunnels.remove(tunnel)
  }
}
