internal import Glibc
internal import GrapevineCore
internal import GrapevineTransport

// Recovers from sockets that were shut down externally or whose system calls keep failing. Such a
// socket would wake the loop endlessly, so the loop deregisters it and retries once a second.
extension LoopTurn {
  /// The number of consecutive failed or empty reads after which a socket is deregistered.
  private static let failureLimit = 16
  /// The minimum time between two attempts to restore a socket.
  private static let retryInterval = Duration.seconds(1)

  /// Records a failure on a socket that was reported ready; a nil `error` means an empty read.
  ///
  /// A healthy socket can fail occasionally, for example on an aborted connection, so its outage
  /// begins only after `failureLimit` failures in a row.
  mutating func recordFailure(of role: SocketOutages.Role, _ error: SystemError?) {
    guard let sockets = table.sockets else { return }
    if error != nil { countFailure(of: role) }
    table.outages[role].failureCount += 1
    let isHealthy =
      switch role {
      case .datagrams: sockets.datagrams?.isUsable ?? true
      case .listener: sockets.listener.isUsable
      }
    guard !isHealthy || table.outages[role].failureCount >= Self.failureLimit else { return }
    let shutdownError = SystemError(code: ESHUTDOWN, operation: "recvmmsg")
    beginOutage(of: role, error ?? shutdownError)
  }

  private func countFailure(of role: SocketOutages.Role) {
    driver.metrics.withLock { metrics in
      switch role {
      case .datagrams: metrics.receivesFailed += 1
      case .listener: metrics.acceptsFailed += 1
      }
    }
  }

  /// Deregisters a socket and schedules an attempt to restore it.
  ///
  /// The attempt is immediate, unless the previous attempt was less than `retryInterval` ago.
  private mutating func beginOutage(of role: SocketOutages.Role, _ error: SystemError) {
    guard let sockets = table.sockets, let registrations = table.registrations else { return }
    switch role {
    case .datagrams:
      guard let socket = sockets.datagrams, let id = registrations.datagrams else { return }
      context.deregister(socket, id)
      table.registrations?.datagrams = nil
    case .listener:
      guard let id = registrations.listener else { return }
      context.deregister(sockets.listener, id)
      table.registrations?.listener = nil
    }
    table.outages[role].error = error
    table.outages[role].nextAttempt = table.outages[role].earliestAttempt
  }

  /// Tries to restore each failed socket whose retry is due.
  mutating func restoreSockets(at now: Instant) {
    checkForSendShutdown()
    for role in [SocketOutages.Role.datagrams, .listener]
    where table.outages[role].nextAttempt <= now {
      restore(role, at: now)
    }
  }

  /// Begins an outage if sending has failed because the UDP socket was shut down.
  ///
  /// If a socket is shut down only for sending, or is destroyed while it sends, only the sending
  /// thread sees the error.
  ///
  /// Such an error doesn't prove that the current socket is broken, so this method checks the
  /// socket first. A destroyed socket keeps working if the user chose its port. The error may also
  /// have come from a socket that has since been replaced.
  private mutating func checkForSendShutdown() {
    let count = driver.metrics.withLock { $0.sendsAfterShutdown }
    guard count > table.outages.lastShutdownSendCount else { return }
    table.outages.lastShutdownSendCount = count
    guard table.sockets?.datagrams?.isUsable == false else { return }
    let error = SystemError(code: EPIPE, operation: "sendmmsg")
    beginOutage(of: .datagrams, error)
  }

  private mutating func restore(_ role: SocketOutages.Role, at now: Instant) {
    guard let sockets = table.sockets, let client = table.registrations?.client else { return }
    table.outages[role].earliestAttempt = now + Self.retryInterval
    table.outages[role].nextAttempt = .never
    var retryError: SystemError?
    do throws(SystemError) {
      switch role {
      case .datagrams: try restoreDatagrams(sockets, client)
      case .listener: try restoreListener(sockets, client)
      }
    } catch {
      retryError = error
      countFailure(of: role)
      table.outages[role].nextAttempt = now + Self.retryInterval
    }
    reportOutage(role, sockets.endpoint, retryError)
  }

  /// Notifies the delegate of a socket's failure, once per outage, and of its recovery.
  private mutating func reportOutage(
    _ role: SocketOutages.Role,
    _ endpoint: Endpoint,
    _ retryError: SystemError?
  ) {
    let delegate = driver.state.withLock { $0.delegate }
    let name = "\(role == .datagrams ? "UDP" : "TCP") \(endpoint)"
    if let error = table.outages[role].error.take() {
      delegate?.socketFailed(name, error, retryError: retryError)
    }
    if retryError == nil { delegate?.socketRecovered(name) }
  }

  /// Registers the UDP socket again, replacing it if it is broken; throws if reading still fails.
  private mutating func restoreDatagrams(
    _ sockets: PortPair,
    _ client: ClientID
  ) throws(SystemError) {
    guard let old = sockets.datagrams else { return }
    let isUsable = old.isUsable
    let socket = isUsable ? old : try DatagramSocket(bind: old.boundEndpoint, replacing: old)
    try context.inbox.receive(from: socket)
    let source = EventSource.datagrams.rawValue
    table.registrations?.datagrams =
      try context.register(socket, .readable, as: source, for: client)
    table.outages[.datagrams].failureCount = 0
    if !isUsable {
      table.sockets = PortPair(datagrams: socket, listener: sockets.listener)
      driver.state.withLock { state in
        if state.socket != nil { state.socket = socket }
      }
    }
    handleDatagrams()
  }

  /// Registers the listener again, reopening it if it is broken; throws if accepting still fails.
  private mutating func restoreListener(
    _ sockets: PortPair,
    _ client: ClientID
  ) throws(SystemError) {
    let old = sockets.listener
    let listener = old.isUsable ? old : try old.reopened()
    let accepted = try listener.accept()
    let source = EventSource.listener.rawValue
    table.registrations?.listener =
      try context.register(listener, .readable, as: source, for: client)
    table.outages[.listener].failureCount = 0
    table.sockets = PortPair(datagrams: table.sockets?.datagrams, listener: listener)
    guard let accepted else { return }
    handleAccepted(accepted.connection, from: accepted.source)
  }
}
