internal import GrapevineCore
internal import GrapevineTransport

// A node without a UDP socket, or with a status page, tells connections apart by their first byte.
extension LoopTurn {
  /// The most bytes of a tunnel that are taken in one turn: so many that tunnels that bring more
  /// than can be taken hold up the others for as long as 64 datagrams each would.
  private static let turnLimit = 2_048

  /// Waits for what an accepted connection says first: the engine is to know of its streams alone.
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

  /// Feeds the engine the packets among the bytes, by the way that packets of a socket go.
  private mutating func take(_ bytes: Span<UInt8>, from tunnel: InboundTunnel) {
    // Where all tunnels bring much, a turn is long: what is due is not to wait for its end.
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

  /// Tells the sender that its preamble was understood; says whether the tunnel still stands.
  private mutating func accept(_ tunnel: InboundTunnel) -> Bool {
    guard answer(tunnel, TunnelFormat.acceptance) else { return false }
    tunnel.lastUse = MonotonicClock.now()
    table.tunnels.look(at: tunnel.expiry(table.tunnels.limits))
    makeRoom(isOpen: true, besides: tunnel)
    driver.metrics.withLock { $0.tunnelsTaken += 1 }
    // Who was not there a moment ago is there again.
    if let sender = tunnel.reader.sender { table.tunnels.endPause(sender) }
    return true
  }

  /// Writes to the sender, and ends the tunnel if that doesn't read; says whether it still stands.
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
