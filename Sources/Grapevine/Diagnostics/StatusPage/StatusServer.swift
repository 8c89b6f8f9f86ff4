import GrapevineCore
import GrapevineTransport

/// Serves a node's HTTP connections on a separate event loop, so that they never delay gossip.
final class StatusServer: EventLoopClient {
  /// A new connection and the bytes that were already read from it.
  typealias IncomingConnection = (connection: StreamConnection, source: Endpoint, bytes: [UInt8])

  private let loop: EventLoop
  private let queueLimit: Int
  /// The only state shared with the node's own loop; `client` is nil once the server has stopped.
  private let handoff = Locked<(client: ClientID?, arrivals: [IncomingConnection])>((nil, []))
  private let connections: Locked<HTTPConnectionTable>

  /// Starts the status page; must be called before the node starts.
  static func start(for node: Node, _ configuration: Node.Configuration) throws(SystemError) {
    let server = StatusServer(on: try node.loop.pageLoop(), configuration, node)
    _ = try server.loop.add(server)
    node.runtime.driver.table.withLock { $0.statusServer = server }
  }

  private init(on loop: EventLoop, _ configuration: Node.Configuration, _ node: Node) {
    self.loop = loop
    queueLimit = configuration.statusPage.connectionLimit
    let isEncrypted = configuration.sealer != nil
    connections = Locked(
      HTTPConnectionTable(configuration.statusPage, isEncrypted: isEncrypted, node: node)
    )
  }

  /// Queues a connection for this server's loop; the connection must not be registered with a loop.
  func enqueue(_ incoming: IncomingConnection) {
    let client = self.handoff.withLock { handoff in
      let isFirst = handoff.arrivals.isEmpty
      if handoff.arrivals.count == queueLimit {
        let host = handoff.arrivals.map { $0.source.with(port: 0) }.mostFrequent
        handoff.arrivals.remove(
          at: handoff.arrivals.firstIndex { $0.source.with(port: 0) == host } ?? 0
        )
      }
      handoff.arrivals.append(incoming)
      return isFirst ? handoff.client : nil
    }
    if let client { loop.poke(client) }
  }

  /// Stops the server asynchronously, because the program's `isReady` callback may be running.
  func stop() {
    if let client = handoff.withLock({ $0.client.take() }) { loop.removeSoon(client) }
  }

  // MARK: EventLoopClient

  func attach(to context: EventLoop.Context, as id: ClientID) {
    handoff.withLock { $0.client = id }
  }

  func poked(in context: EventLoop.Context) {
    let arrivals = self.handoff.withLock { handoff in
      defer { handoff.arrivals = [] }
      return handoff.arrivals
    }
    withConnections(in: context) { table, client in
      for arrival in arrivals { table.add(arrival, for: client, in: context) }
    }
  }

  func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
    withConnections(in: context) { table, _ in table.handle(source, in: context) }
  }

  func deadlineReached(in context: EventLoop.Context) {
    withConnections(in: context) { table, _ in table.advance(in: context) }
  }

  func detach(from context: EventLoop.Context) {
    connections.withLock { $0.closeAll(in: context) }
  }

  private func withConnections(
    in context: EventLoop.Context,
    _ body: (inout HTTPConnectionTable, ClientID) -> Void
  ) {
    guard let client = handoff.withLock({ $0.client }) else { return }
    connections.withLock { table in
      body(&table, client)
      context.setDeadline(table.nextDeadline, for: client)
    }
  }
}
