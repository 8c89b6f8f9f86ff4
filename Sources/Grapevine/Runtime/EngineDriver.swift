internal import GrapevineCore
internal import GrapevineTransport

/// Drives an engine: feeds it input from the sockets and performs the I/O that it requests.
///
/// The locks are acquired in the order `table`, `turnstile`, `state`. The loop's thread holds
/// `table` for a whole turn. `state` is the engine's lock; it is held for at most one batch, and
/// never during a system call. The thread that produced packets sends them after unlocking. Stream
/// actions are queued in order for the loop.
final class EngineDriver: Sendable {
  let state: Locked<State>
  let table: Locked<StreamTable>
  /// Held by the one caller that waits for the engine or uses it.
  ///
  /// The value is unused. `Void` has no address of its own, which misleads the thread sanitizer.
  private let turnstile: Locked<Bool> = Locked(false)
  let metrics = Locked(TransportMetrics())
  /// The queue of packets that the loop sends through tunnels; nil if packets go over UDP.
  let mailbox: TunnelMailbox?
  /// The node's encryption state; nil without encryption.
  let sealing: NodeSealing?
  /// How long a finished stream may take to flush its remaining bytes.
  let streamTimeout: Duration

  init(
    engine: Engine,
    sockets: PortPair,
    advertised: Endpoint,
    addressSelector: AddressSelector?,
    tunnels: TunnelLimits?,
    delegate: (any NodeRuntimeDelegate)?,
    sendLoss: SendLoss?,
    streamTimeout: Duration,
    sealing: NodeSealing?
  ) {
    self.sealing = sealing
    mailbox = tunnels.map { TunnelMailbox(limit: $0.mailboxLimit) }
    state = Locked(
      State(engine: engine, delegate: delegate, socket: sockets.datagrams, loss: sendLoss)
    )
    let limits = tunnels ?? TunnelLimits()
    table = Locked(
      StreamTable(
        sockets: sockets,
        TunnelTable(limits: limits, advertised: advertised),
        addressSelector
      )
    )
    self.streamTimeout = streamTimeout
  }
}

// MARK: Calls from any thread
extension EngineDriver {
  func start(on loop: EventLoop) throws(SystemError) {
    let id = try loop.add(self)
    // If a concurrent `end()` ran before the driver had an ID, that call couldn't remove the driver
    // from the loop. Remove it now.
    if state.withLock({ $0.hasEnded }) { loop.remove(id) }
  }

  @inline(__always)
  func withState<Result, Failure: Error>(
    _ body: (inout State) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    try turnstile.withLock { (_) throws(Failure) -> Result in try state.withLock(body) }
  }

  /// Lets a waiting caller go before the loop's next slice of work.
  ///
  /// A mutex isn't fair: the loop would have it again before that caller has woken up.
  func yieldToCaller() { turnstile.withLock { _ in } }

  func withEngine<Result, Failure: Error>(
    on loop: EventLoop,
    _ body: (inout Engine, Instant) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    var work = PendingWork()
    defer { perform(&work, on: loop) }
    return try withState { (state) throws(Failure) -> Result in
      let now = MonotonicClock.now()
      defer { work = state.drainOutputs(at: now, on: loop) }
      return try body(&state.engine, now)
    }
  }

  func inspectEngine<Result, Failure: Error>(
    _ body: (borrowing Engine, Instant) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    try withState { (state) throws(Failure) -> Result in
      try state.engine.lend(to: body, at: MonotonicClock.now())
    }
  }

  /// Shuts the driver down, so that the engine's outputs are ignored from now on.
  ///
  /// `remove` must detach the driver from its loop.
  func end(_ remove: (ClientID) -> Void) {
    let (id, delegate) = state.withLock { state in
      state.hasEnded = true
      state.socket = nil
      state.actions = []
      return (state.clientID, state.delegate.take())
    }
    if let id {
      remove(id)
    } else {
      table.withLock { $0.closeAll() }
    }
    // Release the delegate outside the lock, since its deinitializer can run arbitrary code.
    withExtendedLifetime(delegate) {}
  }

  /// Sends packets, wakes the loop and delivers events; call this outside the engine's lock.
  private func perform(_ work: inout PendingWork, on loop: EventLoop) {
    while true {
      if let client = work.clientToWake { loop.poke(client) }
      if let outbox = work.outbox, outbox.count > 0, send(outbox, through: work.socket),
        let client = work.client
      {
        loop.poke(client)
      }
      // Release the socket first: a callback in `deliver` may close the node and rebind its port.
      work.socket = nil
      work.delegate?.deliver()
      guard let outbox = work.outbox else { return }
      loop.releaseOutbox(outbox)
      guard work.hasMorePackets else { return }
      work = state.withLock { $0.drainOutputs(at: MonotonicClock.now(), on: loop) }
    }
  }

  /// Sends and empties the outbox; returns whether the loop must be woken to send through tunnels.
  @discardableResult
  func send(_ outbox: DatagramOutbox, through socket: DatagramSocket?) -> Bool {
    sealing?.seal(outbox)
    guard let socket else {
      guard let mailbox else {
        outbox.removeAll()
        return false
      }
      return enqueue(outbox, in: mailbox)
    }
    var failures = TransportMetrics()
    outbox.send(through: socket, counting: &failures)
    guard failures != TransportMetrics() else { return false }
    metrics.withLock { $0.addSendFailures(of: failures) }
    return false
  }

  /// Moves the outbox's packets to the mailbox; returns whether the loop must be woken.
  private func enqueue(_ outbox: DatagramOutbox, in mailbox: TunnelMailbox) -> Bool {
    let (wasEmpty, dropped) = mailbox.put(outbox)
    outbox.removeAll()
    if dropped > 0 { metrics.withLock { $0.sendsBufferFull += dropped } }
    return wasEmpty
  }
}

extension Engine {
  /// Calls `body` with a borrow of the engine, which avoids copying it out of the locked state.
  fileprivate func lend<Result, Failure: Error>(
    to body: (borrowing Engine, Instant) throws(Failure) -> Result,
    at now: Instant
  ) throws(Failure) -> Result {
    try body(self, now)
  }
}
