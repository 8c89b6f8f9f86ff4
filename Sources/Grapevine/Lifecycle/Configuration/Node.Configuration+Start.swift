import GrapevineCore
import Glibc
import GrapevineTransport

/// Builds a node's sockets, engine and advertised address from its configuration.
extension Node.Configuration {
  /// Binds the sockets and creates the engine.
  func makeRuntime(
    for id: MemberID,
    on loop: Node.Loop,
    network: (any SubstituteNetwork)?,
    delegate: NodeHub,
    sealing: NodeSealing?
  ) throws(NodeError) -> NodeRuntime {
    let host = try restrictedHost(resolver: loop.resolver)
    func makeBoundRuntime(to endpoint: Endpoint) throws -> NodeRuntime {
      try NodeRuntime(
        bind: endpoint,
        prebound: try sockets?.claim(),
        tunnels: effectiveTunnelLimits,
        loop: loop.eventLoop,
        delegate: delegate,
        sendLoss: sendLoss,
        network: network,
        streamTimeout: gossip.streamTimeout,
        sealing: sealing,
        advertise: advertisedEndpoint,
        addressSelector: addressSelector,
        makeEngine: { try makeEngine(for: id, at: $0, sealing, host) }
      )
    }
    do {
      let endpoint = try bindEndpoint()
      do {
        return try makeBoundRuntime(to: endpoint)
      } catch let error as SystemError
        where sockets == nil && bindsAllAddresses && error.code != EADDRINUSE && !error.isExhaustion
      {
        // The machine has no IPv6, or a filter refuses it with an error of its choice.
        return try makeBoundRuntime(to: Endpoint(ipv4: 0, port: endpoint.port))
      }
    } catch let error as InvalidConfiguration {
      throw NodeError(error)
    } catch let error as NodeError {
      throw error
    } catch let error as NoUsableAddress {
      throw NodeError(
        .addressUnavailable,
        value: interfaces.joined(separator: ", "),
        reason: "found no address that others can reach: \(error)"
      )
    } catch let error as SystemError {
      throw NodeError(error, value: sockets.map { "\($0)" } ?? bind)
    } catch {
      throw NodeError(.systemFailure, value: bind, reason: "\(error)", cause: error)
    }
  }

  /// Creates the network that replaces the sockets of a node with a dialer; nil for other nodes.
  func makeDialerNetwork(log: NodeLog) throws(NodeError) -> DialerNetwork? {
    guard let dialer, let endpoint = try? bindEndpoint() else { return nil }
    do {
      return try DialerNetwork(dialer, at: endpoint, interval: gossip.interval, log: log)
    } catch {
      throw NodeError(error, value: bind)
    }
  }

  /// The tunnel limits, adjusted for the other settings; nil if packets go over UDP.
  package var effectiveTunnelLimits: TunnelLimits? {
    guard transport == .streams || dialer != nil else { return nil }
    var limits = tunnelLimits
    if dialer != nil {
      // Opening a dialer's stream may cost a TLS handshake.
      limits.handshakeLimit = 4
      limits.initialHandshakeTime = .milliseconds(500)
      limits.openTimeout = .seconds(10)
      limits.idleTime *= 10
      limits.inboundIdleTime *= 10
    }
    limits.preambleTimeout = min(limits.preambleTimeout, gossip.streamTimeout)
    return limits
  }

  private func makeEngine(
    for id: MemberID,
    at endpoint: Endpoint,
    _ sealing: NodeSealing?,
    _ host: OwnHost?
  ) throws(StateError) -> Engine {
    var gossip = gossip
    if sealing != nil { gossip.maximumPacketSize -= Seal.packetOverhead }
    // Other dialers can't tell whether a stream has closed because the peer's process has ended.
    if let dialer, !(dialer is any BuiltInDialer) { gossip.fastDetection = false }
    gossip.sendsOverConnections = effectiveTunnelLimits != nil
    gossip.zone = zone
    let now = MonotonicClock.now()
    var engine = Engine(
      id: id,
      endpoint: endpoint,
      configuration: gossip,
      seed: SecureRandom.number(),
      now: now
    )
    if let sealing { try engine.publish(sealing.published, now: now) }
    if let host { engine.admitOnly(host.contains) }
    return engine
  }

  /// Returns the address to advertise.
  ///
  /// The order of preference is `advertise`, the bound address, and an interface's address.
  private func advertisedEndpoint(bound: Endpoint) throws -> Endpoint {
    if let given = try advertiseEndpoint(boundPort: bound.port) { return given }
    guard !bound.isIPv6LinkLocal else {
      throw InvalidConfiguration(
        name: "bind",
        value: bind,
        rule: "an address that is valid beyond its link; or set `advertise` to one"
      )
    }
    guard let selector = addressSelector(for: bound) else { return bound }
    return try selector.initialAddress().with(port: bound.port)
  }

  /// Creates the selector for the advertised address; nil if `advertise` or `bind` fixes the
  /// address.
  private func addressSelector(for bound: Endpoint) -> AddressSelector? {
    guard advertise == nil, bound.isUnspecified else { return nil }
    return AddressSelector(interfaces: interfaces, supportsIPv6: bound.isIPv6)
  }
}
