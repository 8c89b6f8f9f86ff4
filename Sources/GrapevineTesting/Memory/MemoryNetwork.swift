internal import Glibc
package import GrapevineCore
package import GrapevineTransport

/// An in-process network, for tests that configure each `Node` themselves.
///
/// ```swift
/// import Grapevine
///
/// let network = MemoryNetwork()
/// var configuration = Node.Configuration(bind: "10.0.0.1:7000")
/// configuration.use(network)
/// let node = try Node(configuration)
/// try network.cut(["10.0.0.1"])
/// network.healAll()
/// ```
///
/// The nodes run in real time, but without sockets. Traffic arrives at once and in order.
public final class MemoryNetwork: Sendable {
  /// Lock this before a mailbox, backlog or pipe, never after.
  private let state = Locked(State())

  /// Creates an empty network.
  public init() {}

  fileprivate struct State {
    var mailboxes: [Endpoint: MemoryMailbox] = [:]
    var backlogs: [Endpoint: MemoryBacklog] = [:]
    var connections: [UInt64: Connection] = [:]
    var cuts: [UInt64: MemoryCut] = [:]
    var counts = Counts()
    var lastID: UInt64 = 0
    var lastHost: UInt32 = 0
    var lastPort = Self.firstPort - 1

    /// The first ephemeral port.
    static let firstPort: UInt16 = 49_152
  }

  /// A connection, with the source and target addresses that cuts are matched against.
  fileprivate struct Connection {
    let pipe: MemoryPipe
    let source: Endpoint
    let target: Endpoint
    /// Whether a cut has so far kept the connection attempt from reaching the listener.
    var isBlocked = false
  }

  /// Counts of sent datagrams, by outcome.
  package struct Counts: Sendable, Hashable {
    package var delivered: UInt64 = 0
    package var cutOff: UInt64 = 0
    package var unclaimed: UInt64 = 0
    package var crowdedOut: UInt64 = 0
  }
}

/// A network partition that blocks traffic between two sets of addresses.
package struct MemoryCut: Sendable {
  private let near: Set<Endpoint>
  private let far: Set<Endpoint>?
  private let isOneWay: Bool

  /// Creates a cut between `near` and `far` (nil for all others); port 0 matches a whole host.
  package init(near: Set<Endpoint>, far: Set<Endpoint>?, isOneWay: Bool) {
    self.near = near
    self.far = far
    self.isOneWay = isOneWay
  }

  fileprivate func blocks(_ source: Endpoint, _ target: Endpoint) -> Bool {
    crossesOutward(source, target) || !isOneWay && crossesOutward(target, source)
  }

  private func crossesOutward(_ source: Endpoint, _ target: Endpoint) -> Bool {
    guard Self.matches(source, near) else { return false }
    return if let far { Self.matches(target, far) } else { !Self.matches(target, near) }
  }

  private static func matches(_ endpoint: Endpoint, _ set: Set<Endpoint>) -> Bool {
    set.contains(endpoint) || set.contains(endpoint.with(port: 0))
  }
}

// MARK: Binding
extension MemoryNetwork {
  func bindMailbox(to endpoint: Endpoint) throws(SystemError) -> MemoryMailbox {
    try state.withLock { (state) throws(SystemError) -> MemoryMailbox in
      let free = try state.freeEndpoint(for: endpoint) { $0.mailboxes[$1] != nil }
      let mailbox = try MemoryMailbox(endpoint: free)
      state.mailboxes[free] = mailbox
      return mailbox
    }
  }

  func bindBacklog(
    to endpoint: Endpoint,
    capacity: Int,
    signal: MemorySignal
  ) throws(SystemError) -> MemoryBacklog {
    try state.withLock { (state) throws(SystemError) -> MemoryBacklog in
      let free = try state.freeEndpoint(for: endpoint) { $0.backlogs[$1] != nil }
      let backlog = MemoryBacklog(endpoint: free, capacity: capacity, signal: signal)
      state.backlogs[free] = backlog
      return backlog
    }
  }

  func unbind(_ mailbox: MemoryMailbox) {
    state.withLock { $0.mailboxes[mailbox.endpoint] = nil }
  }

  /// Unbinds a listener's address and aborts its pending connections; returns whether it was bound.
  func unbind(_ backlog: MemoryBacklog) -> Bool {
    let wasBound = state.withLock { state in
      guard state.backlogs[backlog.endpoint] === backlog else { return false }
      state.backlogs[backlog.endpoint] = nil
      return true
    }
    guard wasBound else { return false }
    backlog.close()
    return true
  }
}

extension MemoryNetwork.State {
  /// Returns the endpoint to bind.
  ///
  /// A wildcard address becomes a new host address, and port 0 becomes a free port.
  fileprivate mutating func freeEndpoint(
    for requested: Endpoint,
    isTaken: (Self, Endpoint) -> Bool
  ) throws(SystemError) -> Endpoint {
    var endpoint = requested
    if requested.isUnspecified { endpoint = nextHost().with(port: requested.port) }
    guard endpoint.port == 0 else {
      guard isTaken(self, endpoint) else { return endpoint }
      throw SystemError(code: EADDRINUSE, operation: "bind \(requested)")
    }
    for _ in Self.firstPort...UInt16.max {
      endpoint = endpoint.with(port: nextPort())
      if mailboxes[endpoint] == nil, backlogs[endpoint] == nil { return endpoint }
    }
    throw SystemError(code: EADDRINUSE, operation: "bind \(requested)")
  }

  /// Returns the next unused host address in 10.0.0.0/8.
  private mutating func nextHost() -> Endpoint {
    let used = Set((Array(mailboxes.keys) + backlogs.keys).map { $0.with(port: 0) })
    var host: Endpoint
    repeat {
      lastHost = lastHost % 0xFF_FFFE + 1
      host = Endpoint(ipv4: 10 << 24 | lastHost, port: 0)
    } while used.contains(host)
    return host
  }

  fileprivate mutating func nextPort() -> UInt16 {
    lastPort = lastPort == .max ? Self.firstPort : lastPort + 1
    return lastPort
  }

  fileprivate func isCut(_ source: Endpoint, _ target: Endpoint) -> Bool {
    cuts.values.contains { $0.blocks(source, target) }
  }
}

// MARK: Traffic
extension MemoryNetwork {
  /// Delivers a datagram, and counts the outcome.
  ///
  /// The datagram is dropped if a cut blocks it, if nothing is bound to `target`, or if the
  /// target's mailbox is full.
  package func send(_ bytes: [UInt8], from source: Endpoint, to target: Endpoint) {
    state.withLock { state in
      guard !state.isCut(source, target) else {
        state.counts.cutOff += 1
        return
      }
      guard let mailbox = state.mailboxes[target] else {
        state.counts.unclaimed += 1
        return
      }
      if mailbox.enqueue(MemoryMailbox.Datagram(source: source, bytes: bytes)) {
        state.counts.delivered += 1
      } else {
        state.counts.crowdedOut += 1
      }
    }
  }

  /// The number of connections that have not ended.
  package var connectionCount: Int { state.withLock { $0.connections.count } }

  /// The current datagram counts.
  package var counts: Counts { state.withLock { $0.counts } }

  /// Starts a connection attempt, whose result appears in the pipe's `stage`.
  ///
  /// Cuts are matched against `source`, not against the ephemeral port that the connection gets.
  package func connect(to target: Endpoint, from source: Endpoint) -> MemoryEnd {
    let pipe = state.withLock { state in
      state.lastID += 1
      let pipe = MemoryPipe(
        id: state.lastID,
        addresses: (opener: source.with(port: state.nextPort()), acceptor: target),
        capacity: 0
      ) { [weak self] pipe, _ in self?.release(pipe) }
      let connection = Connection(pipe: pipe, source: source, target: target)
      state.connections[pipe.id] = connection
      state.route(connection)
      return pipe
    }
    return MemoryEnd(pipe, .opener)
  }

  /// Removes a connection if it has ended.
  private func release(_ pipe: MemoryPipe) {
    guard pipe.isFullyClosed else { return }
    state.withLock { state in
      state.connections[pipe.id] = nil
    }
  }
}

extension MemoryNetwork.State {
  /// Passes a connection attempt to the listener, or refuses the attempt if no listener has room.
  ///
  /// An attempt across a cut link stays pending.
  fileprivate mutating func route(_ connection: MemoryNetwork.Connection) {
    let pipe = connection.pipe
    let (source, target) = (connection.source, connection.target)
    let cut = (out: isCut(source, target), back: isCut(target, source))
    pipe.setCut(fromOpener: cut.out, fromAcceptor: cut.back)
    // Connecting needs both directions, because the listener's reply has to get back.
    let isBlocked = cut.out || cut.back
    connections[pipe.id]?.isBlocked = isBlocked
    guard !isBlocked else { return }
    if backlogs[target]?.push(pipe) != true { pipe.refuse() }
  }

  /// Applies the current cuts to all connections.
  ///
  /// This runs under the network's lock, so that two changes to the cuts never interleave.
  fileprivate mutating func applyCuts() {
    for connection in Array(connections.values) {
      if connection.isBlocked {
        route(connection)
      } else {
        connection.pipe.setCut(
          fromOpener: isCut(connection.source, connection.target),
          fromAcceptor: isCut(connection.target, connection.source)
        )
      }
    }
  }
}

// MARK: Cuts
extension MemoryNetwork {
  /// Cuts `addresses` off from all others; an address without a port stands for its whole host.
  ///
  /// - Throws: ``TestClusterError`` if one of them isn't an IP address.
  public func cut(_ addresses: [String]) throws(TestClusterError) {
    var near: Set<Endpoint> = []
    for address in addresses {
      guard let endpoint = Endpoint(address) ?? Endpoint(address: address, port: 0) else {
        throw TestClusterError("“\(address)” is not an address such as 10.0.0.1 or 10.0.0.1:7000")
      }
      near.insert(endpoint)
    }
    _ = cut(MemoryCut(near: near, far: nil, isOneWay: false))
  }

  /// Adds a cut and returns its ID for ``heal(_:)``.
  package func cut(_ cut: MemoryCut) -> UInt64 {
    state.withLock { state in
      state.lastID += 1
      state.cuts[state.lastID] = cut
      state.applyCuts()
      return state.lastID
    }
  }

  /// Returns whether no cut blocks either direction between two addresses.
  package func connects(_ first: Endpoint, _ second: Endpoint) -> Bool {
    state.withLock { !$0.isCut(first, second) && !$0.isCut(second, first) }
  }

  /// Heals one cut; other cuts remain.
  package func heal(_ id: UInt64) {
    state.withLock { state in
      state.cuts[id] = nil
      state.applyCuts()
    }
  }

  /// Heals all cuts.
  public func healAll() {
    state.withLock { state in
      state.cuts = [:]
      state.applyCuts()
    }
  }
}
