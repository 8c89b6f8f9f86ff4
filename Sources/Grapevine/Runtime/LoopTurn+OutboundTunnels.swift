internal import GrapevineCore
internal import GrapevineTransport

// Opens tunnels and sends packets through them, on the loop's thread, for a node without UDP.
extension LoopTurn {
  /// How long a tunnel must have been open before a close by the peer no longer counts as a
  /// failure.
  private static let minimumLifetime = Duration.seconds(1)

  /// Moves the mailbox's packets to their tunnels, and flushes the tunnels.
  mutating func sendTunnelPackets() {
    guard let mailbox = driver.mailbox else { return }
    let now = MonotonicClock.now()
    for packet in mailbox.drain() { enqueuePacket(packet, at: now) }
    while let request = table.tunnels.dials.next(at: now) { openTunnel(for: request, at: now) }
    flushTunnels()
  }

  private mutating func enqueuePacket(_ packet: TunnelMailbox.Packet, at now: Instant) {
    guard let tunnel = table.tunnels.outbound[packet.destination] else {
      if !table.tunnels.requestTunnel(for: packet, at: now) {
        driver.metrics.withLock { $0.sendsWithoutTunnel += 1 }
      }
      return
    }
    tunnel.lastUse = now
    guard tunnel.queuedByteCount + packet.frame.count <= table.tunnels.limits.queueLimit else {
      driver.metrics.withLock { $0.sendsBufferFull += 1 }
      return
    }
    tunnel.enqueue(packet.frame, at: now)
    guard tunnel.isOpen else { return }
    table.tunnels.markUnflushed(tunnel)
    // A burst may exceed the queue, and still fit the socket.
    let half = table.tunnels.limits.queueLimit / 2
    if half..<half + packet.frame.count ~= tunnel.queuedByteCount { flushTunnels() }
  }

  private mutating func openTunnel(for request: DialQueue.Request, at now: Instant) {
    guard let sockets = table.sockets, let client = table.registrations?.client else { return }
    if let victim = table.tunnels.outboundToEvict {
      driver.metrics.withLock { $0.tunnelsEvicted += 1 }
      close(victim)
    }
    let limits = table.tunnels.limits
    let number = table.tunnels.makeNumber()
    let source = EventSource.outboundTunnel(number).rawValue
    do {
      let connection = try sockets.connect(to: request.endpoint)
      connection.limitSending(bufferSize: limits.kernelBufferSize, stallLimit: limits.stallLimit)
      let registration = try context.register(connection, .writable, as: source, for: client)
      let tunnel = OutboundTunnel(for: request, number, connection, registration, at: now)
      table.tunnels.add(tunnel)
      driver.state.withLock { $0.engine.recordDialDelay(now.since(request.since ?? now)) }
    } catch {
      driver.metrics.withLock {
        $0.tunnelsFailed += 1
        $0.sendsWithoutTunnel += request.frames.count
      }
      table.tunnels.dials.finish(request.endpoint)
      table.tunnels.backOff(request.endpoint, at: now)
    }
  }

  mutating func handleOutboundTunnel(_ number: UInt64, _ readiness: Readiness) {
    guard let tunnel = table.tunnels.outbound(number) else { return }
    guard tunnel.stage != .connecting else {
      do {
        try tunnel.connection.checkConnected()
      } catch {
        fail(tunnel)
        return
      }
      tunnel.stage = .handshaking
      tunnel.connection.enqueue(table.tunnels.preamble)
      table.tunnels.markUnflushed(tunnel)
      return
    }
    if readiness.contains(.writable) { table.tunnels.markUnflushed(tunnel) }
    guard readiness.contains(.readable) || readiness.contains(.failed) else { return }
    readReply(tunnel)
  }

  /// Reads the peer's replies: first its acceptance, then confirmations of keep-alive checks.
  private mutating func readReply(_ tunnel: OutboundTunnel) {
    let acceptance = TunnelFormat.acceptance
    let buffer = UnsafeMutableBufferPointer(rebasing: context.streamBuffer[..<16])
    do {
      switch try tunnel.connection.read(into: buffer) {
      case .wouldBlock: break
      case .ended: handlePeerClose(tunnel)
      case .bytes(let count) where tunnel.isOpen:
        if !buffer[..<count].allSatisfy(tunnel.confirm(by:)) { fail(tunnel) }
      case .bytes(let count):
        tunnel.replyBytes += buffer[..<count]
        guard acceptance.starts(with: tunnel.replyBytes) else {
          fail(tunnel)
          return
        }
        guard tunnel.replyBytes.count == acceptance.count else { return }
        let now = MonotonicClock.now()
        tunnel.open(at: now)
        let delay = table.tunnels.dials.succeed(tunnel.endpoint, at: now)
        driver.state.withLock { $0.engine.recordDialDelay(delay) }
        table.tunnels.markUnflushed(tunnel)
        driver.metrics.withLock { $0.tunnelsOpened += 1 }
      }
    } catch {
      handleError(tunnel, error)
    }
  }

  private mutating func flushTunnels() {
    var waiting: [OutboundTunnel] = []
    swap(&waiting, &table.tunnels.unflushed)
    for tunnel in waiting {
      tunnel.isUnflushed = false
      guard table.tunnels.outbound(tunnel.number) != nil else { continue }
      tunnel.sendCheckIfDue(table.tunnels.limits, at: MonotonicClock.now())
      do {
        if try tunnel.connection.flush() > 0 { tunnel.lastProgress = MonotonicClock.now() }
      } catch {
        handleError(tunnel, error)
        continue
      }
      table.tunnels.scheduleSweep(by: tunnel.expiry(table.tunnels.limits, table.tunnels.dials))
      updateInterest(tunnel.connection, tunnel.registration, &tunnel.interest)
    }
  }

  /// Closes inbound and outbound tunnels that have timed out or are idle.
  mutating func expireTunnels(at now: Instant) {
    let (outbound, inbound) = table.tunnels.sweep(at: now)
    for tunnel in outbound {
      if tunnel.isOpen, tunnel.queuedByteCount == 0,
        now < tunnel.confirmationDeadline(table.tunnels.limits)
      {
        close(tunnel)
      } else {
        fail(tunnel)
      }
    }
    for tunnel in inbound {
      if !tunnel.isOpen { driver.metrics.withLock { $0.tunnelsTimedOut += 1 } }
      close(tunnel)
    }
  }

  /// Handles a tunnel that the peer closed or reset.
  ///
  /// If the tunnel was open for at least `minimumLifetime`, the peer has evicted it or has exited.
  /// Neither is a failure, so the next packet opens a new tunnel without back-off.
  private mutating func handlePeerClose(_ tunnel: OutboundTunnel) {
    if case .open(let since) = tunnel.stage, since + Self.minimumLifetime <= MonotonicClock.now() {
      close(tunnel)
    } else {
      fail(tunnel)
    }
  }

  /// Handles a socket error as a close by the peer, unless it is a timeout.
  ///
  /// A timeout fails the tunnel, because it means that the kernel has enforced the stall limit.
  private mutating func handleError(_ tunnel: OutboundTunnel, _ error: SystemError) {
    if StreamClosure(error) == .timedOut { fail(tunnel) } else { handlePeerClose(tunnel) }
  }

  private mutating func fail(_ tunnel: OutboundTunnel) {
    driver.metrics.withLock { $0.tunnelsFailed += 1 }
    table.tunnels.backOff(tunnel.endpoint, at: MonotonicClock.now())
    tunnel.connection.resetOnClose()
    close(tunnel)
  }

  mutating func close(_ tunnel: OutboundTunnel) {
    // Until the tunnel is open, the connection's queue contains only the preamble, not packets.
    let unsent = tunnel.isOpen ? tunnel.connection.queuedChunkCount : 0
    let lostCount = tunnel.waiting.count + unsent
    if lostCount > 0 { driver.metrics.withLock { $0.sendsWithoutTunnel += lostCount } }
    context.deregister(tunnel.connection, tunnel.registration)
    table.tunnels.remove(tunnel)
  }
}
