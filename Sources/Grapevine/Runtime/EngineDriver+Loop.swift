internal import GrapevineCore
internal import GrapevineTransport

/// Handles the event loop's callbacks for a node: socket readiness, deadlines and wake-ups.
extension EngineDriver: EventLoopClient {
  func attach(to context: EventLoop.Context, as id: ClientID) throws(SystemError) {
    let delegate = try table.withLock { (table) throws(SystemError) -> (any NodeRuntimeDelegate)? in
      guard let sockets = table.sockets else { return nil }
      let source = EventSource.datagrams.rawValue
      let datagrams = try sockets.datagrams.map { (socket) throws(SystemError) in
        try context.register(socket, .readable, as: source, for: id)
      }
      do throws(SystemError) {
        let source = EventSource.listener.rawValue
        let listener = try context.register(sockets.listener, .readable, as: source, for: id)
        table.registrations = .init(client: id, datagrams: datagrams, listener: listener)
      } catch {
        if let socket = sockets.datagrams, let datagrams { context.deregister(socket, datagrams) }
        throw error
      }
      state.withLock { $0.clientID = id }
      return runLockedTurn(table, in: context) { $0.feed { _, _ in } }
    }
    delegate?.deliver()
  }

  func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
    runTurn(in: context) { turn in
      switch EventSource(rawValue: source) {
      case .datagrams:
        guard turn.receiveDatagrams() == 0 else { break }
        turn.recordFailure(of: .datagrams, nil)
      case .listener: turn.acceptStreams()
      case .stream(let id): turn.handleStream(id, readiness)
      case .outboundTunnel(let number): turn.handleOutboundTunnel(number, readiness)
      case .inboundTunnel(let number): turn.handleInboundTunnel(number)
      }
    }
  }

  func deadlineReached(in context: EventLoop.Context) {
    runTurn(in: context) { turn in
      // Read queued packets first, so that a busy loop doesn't mistake its own delay for silent
      // peers.
      if isLate { turn.receiveWaitingDatagrams() }
      turn.reportDelays()
      turn.runTimers()
      let now = MonotonicClock.now()
      turn.resumeAccepting(at: now)
      turn.restoreSockets(at: now)
      turn.expireStreams(at: now)
      turn.expireTunnels(at: now)
      turn.refreshAddress(at: now)
    }
  }

  func poked(in context: EventLoop.Context) {
    runTurn(in: context) { _ in }
  }

  func detach(from context: EventLoop.Context) {
    table.withLock { table in
      guard let sockets = table.sockets, let registrations = table.registrations else { return }
      if let socket = sockets.datagrams, let datagrams = registrations.datagrams {
        context.deregister(socket, datagrams)
      }
      if let listener = registrations.listener { context.deregister(sockets.listener, listener) }
      for stream in table.streams.values {
        context.deregister(stream.connection, stream.registration)
      }
      for tunnel in table.tunnels.outbound.values {
        context.deregister(tunnel.connection, tunnel.registration)
      }
      for tunnel in table.tunnels.inbound.values {
        context.deregister(tunnel.connection, tunnel.registration)
      }
      if !table.isSilent { table.closeAll() }
    }
  }
}

extension EngineDriver {
  /// Whether the loop is so far past the engine's deadline that packets may have queued up
  /// meanwhile.
  private var isLate: Bool {
    state.withLock { MonotonicClock.now().since($0.scheduledDeadline) >= Self.latenessThreshold }
  }

  /// The delay at which the loop counts as late.
  ///
  /// It is shorter than any timeout that treats silence as a failure.
  static let latenessThreshold = TimeAmount.milliseconds(10)

  private func runTurn(in context: EventLoop.Context, _ body: (inout LoopTurn) -> Void) {
    let delegate = table.withLock { table in
      table.sockets == nil ? nil : runLockedTurn(table, in: context, body)
    }
    delegate?.deliver()
  }

  /// Runs `body` and its follow-up work; returns the delegate if it has events to deliver.
  private func runLockedTurn(
    _ table: StreamTable,
    in context: EventLoop.Context,
    _ body: (inout LoopTurn) -> Void
  ) -> (any NodeRuntimeDelegate)? {
    var turn = LoopTurn(self, context, table)
    body(&turn)
    turn.finishTurn()
    return turn.delegate
  }
}
