internal import GrapevineCore
internal import GrapevineTransport

// Updates the advertised address at run time when the user has not configured one.
extension LoopTurn {
  /// Periodically checks whether peers reach this node at another address, and switches to it.
  mutating func keepAddress(at now: Instant) {
    guard table.addressKeeper?.isDue(at: now) == true, let keeper = table.addressKeeper else {
      return
    }
    let (current, peers) = driver.state.withLock { state in
      (state.engine.localEndpoint, state.engine.peerEndpoints(atMost: AddressKeeper.peerLimit))
    }
    guard let better = keeper.betterAddress(than: current, towards: peers) else { return }
    tell(better.with(port: current.port))
  }

  /// Learns the local address from an inbound stream if its first bytes are a member's `Hello`.
  ///
  /// A connection alone doesn't show how members reach this node: a load balancer's health check
  /// may arrive over a different network.
  mutating func noteFirstWords(_ bytes: Span<UInt8>, on stream: OpenStream) {
    guard !stream.seal.isOpener, !stream.hasGreeted else { return }
    stream.hasGreeted = true
    guard bytes.count > FrameKind.headerSize, bytes[0] == FrameKind.hello.rawValue,
      bytes[FrameKind.headerSize] == PacketHeader.magic
    else { return }
    noteConnected(stream.connection)
  }

  /// Advertises the local address of a connection to or from another node, if this node is alone.
  ///
  /// The first peer then learns an address that is known to work.
  mutating func noteConnected(_ connection: StreamConnection) {
    guard let keeper = table.addressKeeper else { return }
    let (current, isAlone) = driver.state.withLock {
      ($0.engine.localEndpoint, $0.engine.liveMemberCount <= 1)
    }
    guard isAlone, let local = connection.localAddress, keeper.isEvidence(local) else { return }
    table.addressKeeper?.evidence = local
    guard local != current.with(port: 0) else { return }
    tell(local.with(port: current.port))
  }

  private mutating func tell(_ address: Endpoint) {
    feed { engine, now in engine.move(to: address, now: now) }
    table.tunnels.advertised = address
    // These tunnels announced the old address in their preambles. The next packet reopens them.
    for tunnel in table.tunnels.outbound.values { close(tunnel) }
  }
}
