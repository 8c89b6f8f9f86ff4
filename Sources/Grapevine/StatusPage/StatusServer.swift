import GrapevineCore
import GrapevineTransport

/// Serves a node's HTTP connections on a separate event loop, so that they never delay gossip.
final class StatusServer: EventLoopClient {
  /// A new connection and the bytes that were already read from it.
  typealias Arrival = (connection: StreamConnection, source: Endpoint, bytes: [UInt8])

  private let loop: EventLoop
  private let arrivalLimit: Int
  /// The only state shared with the node's own loop; `client` is nil once the server has stopped.
  private let door = Locked<(client: ClientID?, arrivals: [Arrival])>((nil, []))
  private let visits: Locked<VisitTable>

  /// Starts the status page; must be called before the node starts.
  static func start(for node: Node, _ configuration: Node.Configuration) throws(SystemError) {
    let server = StatusServer(on: try node.loop.pageLoop(), configuration, node)
    _ = try server.loop.add(server)
    node.runtime.driver.table.withLock { $0.statusServer = server }
  }

  private init(on loop: EventLoop, _ configuration: Node.Configuration, _ node: Node) {
    self.loop = loop
    arrivalLimit = configuration.statusPage.connectionLimit
    let isEncrypted = configuration.sealer != nil
    visits = Locked(VisitTable(configuration.statusPage, isEncrypted: isEncrypted, node: node))
  }

  /// Queues a connection for this server's loop; it must not be registered with any loop.
  func take(_ arrival: Arrival) {
    let client = door.withLock { door in
      let isFirst = door.arrivals.isEmpty
      if door.arrivals.count == arrivalLimit {
        let host = door.arrivals.map { $0.source.with(port: 0) }.mostFrequent
        door.arrivals.remove(at: door.arrivals.firstIndex { $0.source.with(port: 0) == host } ?? 0)
      }
      door.arrivals.append(arrival)
      return isFirst ? door.client : nil
    }
    if let client { loop.poke(client) }
  }

  /// Stops the server asynchronously, because the program's `isReady` callback may be running.
  func stop() {
    if let client = door.withLock({ $0.client.take() }) { loop.removeSoon(client) }
  }

  // MARK: EventLoopClient

  func attach(to context: EventLoop.Context, as id: ClientID) {
    door.withLock { $0.client = id }
  }

  func poked(in context: EventLoop.Context) {
    let arrivals = door.withLock { door in
      defer { door.arrivals = [] }
      return door.arrivals
    }
    work(in: context) { visits, client in
      for arrival in arrivals { visits.add(arrival, for: client, in: context) }
    }
  }

  func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
    work(in: context) { visits, _ in visits.handle(source, in: context) }
  }

  func deadlineReached(in context: EventLoop.Context) {
    work(in: context) { visits, _ in visits.advance(in: context) }
  }

  func detach(from context: EventLoop.Context) {
    visits.withLock { $0.closeAll(in: context) }
  }

  private func work(in context: EventLoop.Context, _ body: (inout VisitTable, ClientID) -> Void) {
    guard let client = door.withLock({ $0.client }) else { return }
    visits.withLock { visits in
      body(&visits, client)
      context.setDeadline(visits.nextDeadline, for: client)
    }
  }
}
