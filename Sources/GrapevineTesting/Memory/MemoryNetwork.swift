public import Grapevine
import GrapevineCore
import GrapevineTransport

/// An in-process network, for testing code that uses a real `Node` or a connection.
///
/// Nodes on it run exactly as in production, with their threads and in real time, but without
/// sockets. Tests use no real ports and can run in parallel, because networks are isolated from
/// each other.
///
/// ```swift
/// let network = MemoryNetwork()
/// var configuration = Node.Configuration()
/// configuration.use(network)
/// let first = try Node(configuration)
/// let second = try Node(configuration)
/// try await second.join([first.address.description])
/// let cut = try network.cut([first.address.description])
/// network.heal(cut)
/// ```
///
/// Traffic arrives immediately and in order. Packets are lost only at a cut, or when a node's 1 MiB
/// receive buffer is full.
public final class MemoryNetwork: Sendable {
  let base = MemorySwitch()

  /// Creates an empty network.
  public init() {}
}

extension Node.Configuration {
  /// Makes the node use `network` instead of the machine's network.
  ///
  /// `bind` may be any address, even one that the machine doesn't have. If `bind` has only a port,
  /// such as `:7000`, each node gets its own IP address, starting at 10.0.0.1. If the port is 0,
  /// the node gets a free port.
  ///
  /// Join other nodes by IP address, because the machine still resolves host names.
  ///
  /// `sockets` must be nil.
  public mutating func use(_ network: MemoryNetwork) {
    memoryNetwork = network.base
  }
}

// MARK: Connections

extension MemoryNetwork {
  /// Listens for connections.
  ///
  /// - Parameters:
  ///   - address: The address to listen on, such as `10.0.0.9:80`. If you give only a port, such as
  ///     `:80`, the network chooses the IP address. If the port is 0, the network chooses a port.
  ///   - bufferSize: How many unread bytes a connection holds in each direction; 1 or more.
  /// - Returns: The listener, which closes when it is released.
  /// - Throws: ``MemoryNetworkError`` with one of these codes:
  ///   - `invalidAddress` if `address` isn't a valid address.
  ///   - `invalidValue` if `bufferSize` is less than 1.
  ///   - `addressInUse` if a listener or a node already uses the address.
  public func listen(
    on address: String,
    bufferSize: Int = 1_024
  ) throws(MemoryNetworkError) -> MemoryListener {
    let isPortAlone = address.utf8.first == UInt8(ascii: ":")
    guard let endpoint = Endpoint(isPortAlone ? "0.0.0.0" + address : address) else {
      throw MemoryNetworkError(
        .invalidAddress,
        "“\(address)” is not an address to listen on: give “10.0.0.9:80”, “[fd00::9]:80” or “:80”"
      )
    }
    try MemoryConnection.checkBufferSize(bufferSize)
    do {
      return MemoryListener(
        try MemoryListenerSocket(bind: endpoint, on: base, capacity: bufferSize),
        on: self
      )
    } catch {
      throw MemoryNetworkError(
        .addressInUse,
        "“\(address)” is in use on this network: close who is there, or listen on port 0"
      )
    }
  }

  /// Connects to a listener or a node, and waits until the connection is accepted.
  ///
  /// If the link between the two addresses is cut, the call waits, as it would under packet loss.
  ///
  /// - Parameters:
  ///   - address: The address to connect to, such as `10.0.0.9:80`.
  ///   - source: The local address, which determines the cuts that apply. The network chooses the
  ///     port.
  ///   - timeout: How long to wait; nil for no limit.
  /// - Returns: This end of the connection.
  /// - Throws: ``MemoryNetworkError`` with one of these codes:
  ///   - `invalidAddress` if `address` or `source` isn't a valid address.
  ///   - `refused` if nothing listens at `address`, or too many connections are waiting there.
  ///   - `serverClosed` if the listener closes before it accepts the connection.
  ///   - `deadlineExceeded` if the timeout passes.
  ///   - `cancelled` if the task is cancelled.
  public func dial(
    _ address: String,
    from source: String = "127.0.0.1:0",
    timeout: Duration? = nil
  ) async throws(MemoryNetworkError) -> MemoryConnection {
    let end = base.connect(
      to: try Self.endpoint(address),
      from: try Self.endpoint(source, needsPort: false)
    )
    let deadline = timeout.map { ContinuousClock.now + $0.clamped }
    let outcome: Result<Void, MemoryNetworkError>? = await end.pipe.attempt { state in
      if let outcome = Self.outcome(of: state, at: address) { return (.done(outcome), false) }
      if let deadline, deadline <= .now { return (.done(.failure(.deadlineExceeded)), false) }
      return (.wait(until: deadline), false)
    }
    do {
      try (outcome ?? .failure(.cancelled)).get()
    } catch {
      end.abandon()
      throw error
    }
    return MemoryConnection(end)
  }

  /// Returns the result of a connection attempt, or nil while the attempt is pending.
  private static func outcome(
    of state: MemoryPipe.State,
    at address: String
  ) -> Result<Void, MemoryNetworkError>? {
    switch state.stage {
    case .accepted: return .success(())
    case .refused:
      let reason = "connection refused: nobody listens on “\(address)”, or too many wait there"
      return .failure(MemoryNetworkError(.refused, reason))
    case .queued where state.isBroken(for: .opener):
      let reason = "server closed: the listener on “\(address)” was closed before it accepted"
      return .failure(MemoryNetworkError(.serverClosed, reason))
    case .connecting, .queued, .abandoned: return nil
    }
  }

  private static func endpoint(
    _ address: String,
    needsPort: Bool = true
  ) throws(MemoryNetworkError) -> Endpoint {
    let endpoint = Endpoint(address) ?? (needsPort ? nil : Endpoint(address: address, port: 0))
    guard let endpoint, !endpoint.isUnspecified, endpoint.port != 0 || !needsPort else {
      throw MemoryNetworkError(
        .invalidAddress,
        "“\(address)” is not an address on a memory network: give “10.0.0.9:80” or “[fd00::9]:80”"
          + (needsPort ? "" : ", or an address without a port for all of a host's")
      )
    }
    return endpoint
  }
}

// MARK: Faults

extension MemoryNetwork {
  /// A handle for a network cut, to pass to ``heal(_:)``.
  public struct Cut: Sendable, Hashable {
    let id: UInt64
  }

  /// The direction in which a cut blocks traffic.
  public enum CutDirection: Sendable, Hashable {
    /// Traffic is blocked in both directions.
    case bothWays
    /// Traffic from the first addresses to the others is blocked.
    ///
    /// Traffic in the other direction still arrives, but neither side can open a connection.
    case oneWay
  }

  /// Blocks traffic between some addresses and others.
  ///
  /// Datagrams are lost, and connection attempts hang. Data written to an open connection arrives
  /// when the cut is healed.
  ///
  /// - Parameters:
  ///   - addresses: The addresses on one side. An address without a port stands for all ports of
  ///     that host.
  ///   - others: The addresses on the other side; nil for all others.
  ///   - direction: Whether traffic from the other side still arrives.
  /// - Returns: The cut, to be passed to ``heal(_:)``.
  /// - Throws: ``MemoryNetworkError`` with the code `invalidAddress` if any address is invalid.
  @discardableResult
  public func cut(
    _ addresses: [String],
    from others: [String]? = nil,
    _ direction: CutDirection = .bothWays
  ) throws(MemoryNetworkError) -> Cut {
    let near = try Self.endpoints(addresses)
    let far = try others.map { others throws(MemoryNetworkError) in try Self.endpoints(others) }
    return Cut(id: base.cut(MemoryCut(near: near, far: far, isOneWay: direction == .oneWay)))
  }

  private static func endpoints(_ addresses: [String]) throws(MemoryNetworkError) -> Set<Endpoint> {
    var endpoints: Set<Endpoint> = []
    for address in addresses { endpoints.insert(try endpoint(address, needsPort: false)) }
    return endpoints
  }

  /// Heals one cut; other cuts remain.
  public func heal(_ cut: Cut) { base.heal(cut.id) }

  /// Heals all cuts.
  public func healAll() { base.healAll() }
}

// MARK: Counters

extension MemoryNetwork {
  /// Counts of the datagrams that nodes sent, by outcome.
  public struct Counters: Sendable, Hashable {
    /// Datagrams delivered.
    public let delivered: UInt64
    /// Datagrams lost at a cut.
    public let cutOff: UInt64
    /// Datagrams to addresses that no node uses.
    public let unclaimed: UInt64
    /// Datagrams lost because a receive buffer was full.
    public let crowdedOut: UInt64
  }

  /// The current datagram counts.
  public var counters: Counters {
    let counts = base.counts
    return Counters(
      delivered: counts.delivered,
      cutOff: counts.cutOff,
      unclaimed: counts.unclaimed,
      crowdedOut: counts.crowdedOut
    )
  }
}

extension Duration {
  /// The duration capped at 100 years, so that adding it to an instant can't overflow.
  var clamped: Duration { min(self, .seconds(3_155_760_000)) }
}
