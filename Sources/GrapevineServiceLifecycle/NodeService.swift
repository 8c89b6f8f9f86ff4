#if ServiceLifecycle
  public import Grapevine
  public import ServiceLifecycle

  /// A node as a service of a `ServiceGroup`: it joins, runs until the group shuts down, and
  /// leaves.
  ///
  /// ```swift
  /// import UnixSignals
  ///
  /// let group = ServiceGroup(
  ///   services: [NodeService(node, joining: ["gossip.internal:7000"]).hosting(server)],
  ///   gracefulShutdownSignals: [.sigterm],
  ///   logger: logger
  /// )
  /// try await group.run()
  /// ```
  ///
  /// The service stops what you add with ``running(_:)`` and ``hosting(_:)`` in the right order.
  public struct NodeService: Service {
    private let start: @Sendable () throws -> Node
    /// The node, if it runs already.
    private var node: Node?
    private let addresses: [String]
    private let timeout: Duration?
    private let drain: Duration?
    private var work: [Program.Work] = []
    private var servers: [any Service] = []

    /// Creates a service from a running node.
    ///
    /// - Parameters:
    ///   - node: The node, which the service closes at the end.
    ///   - addresses: The addresses to join first, as ``/Grapevine/Node/join(_:timeout:)`` does. If
    ///     there are none, the service starts immediately and the node keeps retrying its
    ///     ``/Grapevine/Node/Configuration/seeds``.
    ///   - timeout: How long joining may take, as in `join`.
    ///   - drain: The drain period of ``/Grapevine/Node/leave(drain:)``; nil for 5 s on a
    ///     participant, and 1 s on other nodes. The group's `maximumGracefulShutdownDuration` can
    ///     shorten it.
    public init(
      _ node: Node,
      joining addresses: [String] = [],
      timeout: Duration? = nil,
      drain: Duration? = nil
    ) {
      node.stopServingRings(after: gracefulShutdown)
      self.node = node
      start = { node }
      self.addresses = addresses
      self.timeout = timeout
      self.drain = drain
    }

    /// Creates a service that starts a node when the service runs.
    ///
    /// - Parameters:
    ///   - configuration: The node's configuration.
    ///   - addresses: The addresses to join first, as ``/Grapevine/Node/join(_:timeout:)`` does. If
    ///     there are none, the service starts immediately and the node keeps retrying its
    ///     ``/Grapevine/Node/Configuration/seeds``.
    ///   - timeout: How long joining may take, as in `join`.
    ///   - drain: The drain period of ``/Grapevine/Node/leave(drain:)``; nil for 5 s on a
    ///     participant, and 1 s on other nodes. The group's `maximumGracefulShutdownDuration` can
    ///     shorten it.
    ///   - prepare: Called with the node after it starts and before it joins, to set keys and start
    ///     watching. An error that it throws ends the service.
    public init(
      _ configuration: Node.Configuration,
      joining addresses: [String] = [],
      timeout: Duration? = nil,
      drain: Duration? = nil,
      prepare: @escaping @Sendable (Node) throws -> Void = { _ in }
    ) {
      start = {
        let node = try Node(configuration)
        node.stopServingRings(after: gracefulShutdown)
        do {
          try prepare(node)
        } catch {
          node.close()
          throw error
        }
        return node
      }
      self.addresses = addresses
      self.timeout = timeout
      self.drain = drain
    }

    /// Returns a service that also runs `work`, such as a call to `serve` or `lead`.
    ///
    /// The work starts when the node has joined, and is cancelled when the servers have stopped. If
    /// it throws, the service stops gracefully and throws that error. The work doesn't inherit
    /// task-local values.
    public func running(_ work: @escaping @Sendable (Node) async throws -> Void) -> NodeService {
      node?.awaitWork(hasStarted: false)
      var service = self
      service.work.append(work)
      return service
    }

    /// Returns a service that also runs `server`, such as an HTTP server that calls the node.
    ///
    /// The server starts when the node has joined. It gets its graceful shutdown after the drain
    /// period, and the node leaves when it has stopped. If the server ends by itself, the service
    /// stops gracefully. Don't list the server in the group as well.
    public func hosting(_ server: some Service) -> NodeService {
      var service = self
      service.servers.append(server)
      return service
    }

    /// Joins, waits for the group's graceful shutdown, leaves, and closes the node.
    ///
    /// If the shutdown begins while the node is joining, the node stops joining and leaves. Members
    /// that the node doesn't know yet may miss the leave, and then declare the node down.
    ///
    /// If the group's `maximumGracefulShutdownDuration` expires before the leave, the node
    /// leaves immediately and waits up to half a second for acknowledgements.
    ///
    /// If the task is cancelled before the shutdown reaches the node, the node is closed without
    /// leaving, and the other members declare it down.
    ///
    /// Once the shutdown has begun or the task was cancelled, this method doesn't throw, because
    /// the group would then cancel its other services instead of letting them finish. It logs a
    /// warning instead, for example if no member acknowledged the leave because all nodes stopped
    /// together.
    ///
    /// - Throws: An error from starting, joining, the work or a server. Also
    ///   ``/Grapevine/NodeError`` with the code `nameTaken` if another process takes the node's
    ///   name. The node is then unusable and is closed; restart the program.
    public func run() async throws {
      let node = try start()
      defer { node.close() }
      if !work.isEmpty { node.awaitWork(hasStarted: false) }
      let program = Program(work: work, servers: servers)
      defer { program.cancel() }
      do {
        try await runUntilShutdown(node, program)
        try await node.leave(drain: drainPeriod(of: node), afterDrain: program.stop)
        if let error = program.error { throw error }
      } catch {
        guard Task.isShuttingDownGracefully || Task.isCancelled else {
          throw program.error ?? error
        }
        if Task.isShuttingDownGracefully, Task.isCancelled { await node.leaveImmediately() }
        node.writeLog(
          .warning,
          "did not leave as it should",
          ["code": "\((error as? NodeError)?.code ?? .cancelled)", "reason": "\(error)"]
        )
      }
    }

    func drainPeriod(of node: Node) -> Duration {
      drain ?? .seconds(node.shardState == .participant ? 5 : 1)
    }

    /// Joins and waits for the shutdown; throws if another process takes the node's name.
    private func runUntilShutdown(_ node: Node, _ program: Program) async throws {
      let (nameErrors, continuation) = AsyncStream.makeStream(of: NodeError.self)
      let checkName: @Sendable () -> Void = {
        do throws(NodeError) {
          // Check the name with an empty update: every update fails once the node has lost its
          // name.
          try node.update([])
        } catch {
          if error.code == .nameTaken { continuation.yield(error) }
        }
      }
      let token = node.watch(.nameConflict, { _ in checkName() }, onMissed: { _, _ in checkName() })
      defer { token.cancel() }
      // The node may have lost its name before the watch started.
      checkName()
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask {
          for await nameError in nameErrors { throw nameError }
          throw CancellationError()
        }
        group.addTask {
          try await join(node)
          if !Task.isShuttingDownGracefully { program.start(on: node) }
          try await gracefulShutdown()
        }
        group.addTask { try await program.waitForEnd() }
        try await group.next()
        group.cancelAll()
      }
    }

    /// Joins the cluster, or stops trying when a graceful shutdown begins.
    private func join(_ node: Node) async throws {
      do {
        _ = try await cancelWhenGracefulShutdown { [addresses, timeout] in
          try await node.join(addresses, timeout: timeout)
        }
      } catch is NodeError where Task.isShuttingDownGracefully && !Task.isCancelled {
        // The shutdown interrupted the join; the node only needs to leave the members it reached.
      }
    }
  }
#endif
