internal import GrapevineCore
internal import GrapevineTransport

// Classifies inbound connections as tunnel, stream or HTTP by their first bytes, and reads inbound
// tunnels. A node needs this only if it has no UDP socket or serves a status page.
extension LoopTurn {
  /// The maximum number of bytes read from a tunnel in one turn.
  ///
  /// With this limit, a busy tunnel delays the others about as long as a batch of 64 datagrams
  /// would.
  private static let readLimit = 2_048

  /// Holds an accepted connection until its first bytes arrive, so that the engine sees only
  /// streams.
  mutating func awaitFirstBytes(_ connection: StreamConnection, from source: Endpoint) {
    guard let client = table.registrations?.client else { return }
    evictIfFull(isOpen: false)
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
    let buffer = UnsafeMutableBufferPointer(rebasing: context.streamBuffer[..<Self.readLimit])
    do {
      switch try tunnel.connection.read(into: buffer) {
      case .wouldBlock: break
      case .ended: close(tunnel)
      case .bytes(let count):
        let received = UnsafeBufferPointer(rebasing: buffer[..<count])
        let bytes = received.span
        if !tunnel.isIdentified, let server = table.statusServer, HTTPRequest.looksLikeHTTP(bytes) {
          close(tunnel)
          server.enqueue((tunnel.connection, tunnel.source, Array(buffer[..<count])))
        } else if tunnel.isIdentified
          || bytes[0] == TunnelFormat.magic && driver.mailbox != nil
            && driver.state.withLock({ $0.engine.admits(host: tunnel.source) })
        {
          tunnel.isIdentified = true
          receive(bytes, from: tunnel)
        } else {
          close(tunnel)
          adopt(tunnel.connection, from: tunnel.source, initialBytes: bytes)
        }
      }
    } catch {
      close(tunnel)
    }
  }

  /// Parses packets from a tunnel's bytes, and feeds them to the engine like UDP datagrams.
  private mutating func receive(_ bytes: Span<UInt8>, from tunnel: InboundTunnel) {
    // Many busy tunnels make a loop iteration long, so run overdue engine timers now.
    if driver.state.withLock({ $0.scheduledDeadline }) <= MonotonicClock.now() { runTimers() }
    let inbox = context.inbox
    var offset = 0
    while offset < bytes.count {
      inbox.removeAll()
      let wasOpen = tunnel.isOpen
      let bufferedBefore = tunnel.reader.partialByteCount
      var isMalformed = false
      do throws(MalformedTunnel) {
        try tunnel.reader.read(bytes, &offset, into: inbox)
      } catch {
        isMalformed = true
      }
      table.tunnels.partialByteCount += tunnel.reader.partialByteCount - bufferedBefore
      if inbox.count > 0 {
        tunnel.lastUse = MonotonicClock.now()
        feedPackets(inbox)
      }
      guard !isMalformed else {
        driver.metrics.withLock { $0.tunnelsMalformed += 1 }
        reset(tunnel)
        return
      }
      if !wasOpen, tunnel.isOpen, !accept(tunnel) { return }
    }
    if tunnel.reader.hasPendingCheck {
      tunnel.reader.hasPendingCheck = false
      guard reply(tunnel, [TunnelFormat.confirmation]) else { return }
    }
    guard let largest = table.tunnels.inboundToEvictForMemory else { return }
    driver.metrics.withLock { $0.tunnelsEvicted += 1 }
    reset(largest)
  }

  /// Acknowledges the sender's preamble; returns whether the tunnel is still open.
  private mutating func accept(_ tunnel: InboundTunnel) -> Bool {
    guard reply(tunnel, TunnelFormat.acceptance) else { return false }
    tunnel.lastUse = MonotonicClock.now()
    table.tunnels.scheduleSweep(by: tunnel.expiry(table.tunnels.limits))
    evictIfFull(isOpen: true, besides: tunnel)
    driver.metrics.withLock { $0.tunnelsAccepted += 1 }
    // The sender is evidently reachable again, so clear any back-off for it.
    if let sender = tunnel.reader.sender { table.tunnels.clearBackoff(sender) }
    return true
  }

  /// Writes a reply to the sender; if the write is incomplete, resets the tunnel and returns false.
  private mutating func reply(_ tunnel: InboundTunnel, _ bytes: [UInt8]) -> Bool {
    tunnel.connection.enqueue(bytes)
    guard (try? tunnel.connection.flush()) != bytes.count else { return true }
    reset(tunnel)
    return false
  }

  private mutating func evictIfFull(isOpen: Bool, besides newTunnel: InboundTunnel? = nil) {
    guard let victim = table.tunnels.inboundToEvict(isOpen: isOpen, besides: newTunnel) else {
      return
    }
    driver.metrics.withLock { $0.tunnelsEvicted += 1 }
    reset(victim)
  }

  private mutating func reset(_ tunnel: InboundTunnel) {
    tunnel.connection.resetOnClose()
    close(tunnel)
  }

  mutating func close(_ tunnel: InboundTunnel) {
    context.deregister(tunnel.connection, tunnel.registration)
    table.tunnels.remove(tunnel)
  }
}
