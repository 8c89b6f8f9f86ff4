internal import GrapevineCore
internal import GrapevineTransport

// Updates the advertised address at run time when the user has not configured one.
extension LoopTurn {
  /// Periodically checks whether peers reach this node at another address, and if so advertises
  /// that address.
  mutating func refreshAddress(at now: Instant) {
    guard table.addressSelector?.isDue(at: now) == true, let selector = table.addressSelector else {
      return
    }
    let (current, peers) = driver.state.withLock { state in
      (state.engine.localEndpoint, state.engine.peerEndpoints(atMost: AddressSelector.peerLimit))
    }
    guard let better = selector.betterAddress(than: current, towards: peers) else { return }
    advertise(better.with(port: current.port))
  }

  /// Learns the local address from an inbound stream if its first bytes are a member's `Hello`.
  ///
  /// A connection alone doesn't show how members reach this node: a load balancer's health check
  /// may arrive over a different network.
  mutating func inspectFirstBytes(_ bytes: Span<UInt8>, on stream: OpenStream) {
    guard !stream.seal.isOpener, !stream.hasCheckedHello else { return }
    stream.hasCheckedHello = true
    guard bytes.count > FrameKind.headerSize, bytes[0] == FrameKind.hello.rawValue,
      bytes[FrameKind.headerSize] == PacketHeader.magic
    else { return }
    adoptLocalAddress(of: stream.connection)
  }

  /// Advertises the local address of a connection to or from another node, if this node is alone.
  ///
  /// The first peer then learns an address that is known to work.
  mutating func adoptLocalAddress(of connection: StreamConnection) {
    guard let selector = table.addressSelector else { return }
    let (current, isAlone) = driver.state.withLock {
      ($0.engine.localEndpoint, $0.engine.liveMemberCount <= 1)
    }
    guard isAlone, let local = connection.localAddress, selector.canAdopt(local) else { return }
    table.addressSelector?.confirmedAddress = local
    guard local != current.with(port: 0) else { return }
    advertise(local.with(port: current.port))
  }

  private mutating func advertise(_ address: Endpoint) {
    feed { engine, now in engine.move(to: address, now: now) }
    table.tunnels.advertised = address
    // Close the outbound tunnels, whose preambles announced the old address. Each tunnel reopens
    // with its next packet.
    for tunnel in table.tunnels.outbound.values { close(tunnel) }
  }
}
