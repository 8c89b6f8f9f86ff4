internal import GrapevineCore
internal import GrapevineTransport

/// One event-loop iteration for a node: feeds input to the engine and performs the resulting I/O.
///
/// It has exclusive access to the node's sockets and streams, and locks the engine once per batch.
struct LoopTurn {
  let driver: EngineDriver
  let context: EventLoop.Context
  /// The node's sockets and streams.
  let table: StreamTable
  /// The delegate to call `deliver` on after the turn; nil if it collected nothing.
  private(set) var delegate: (any NodeRuntimeDelegate)?

  init(_ driver: EngineDriver, _ context: EventLoop.Context, _ table: StreamTable) {
    self.driver = driver
    self.context = context
    self.table = table
  }
}

extension LoopTurn {
  /// The maximum number of flush rounds per turn.
  ///
  /// A turn can need several rounds, because a flush can make the engine write more.
  private static let roundLimit = 4

  /// Runs `body` on the engine and sends the resulting packets; stream actions wait for
  /// `finishTurn`.
  mutating func feed(_ body: (inout Engine, Instant) -> Void) {
    var isFed = false
    var hasMorePackets = true
    while hasMorePackets {
      let work = driver.state.withLock { state -> EngineDriver.PendingWork in
        guard state.isRunning else { return EngineDriver.PendingWork() }
        let now = MonotonicClock.now()
        state.engine.reportsEntries = state.delegate?.wantsEntries ?? false
        if !isFed { body(&state.engine, now) }
        return state.drainOutputs(into: context.outbox, at: now)
      }
      isFed = true
      hasMorePackets = work.hasMorePackets
      if let outbox = work.outbox, outbox.count > 0 {
        driver.send(outbox, through: work.socket)
      }
      if let delegate = work.delegate { self.delegate = delegate }
    }
  }

  /// Performs the queued stream actions, flushes streams and tunnels, and sets the next deadline.
  mutating func finishTurn() {
    guard let registrations = table.registrations else { return }
    var deadline = Instant.zero
    for _ in 0..<Self.roundLimit {
      let (actions, engineDeadline) = drainActions()
      deadline = engineDeadline
      if actions.isEmpty, table.unflushed.isEmpty { break }
      for action in actions { perform(action) }
      flushStreams()
      // If this was the last round, a zero deadline continues the work in the next turn.
      deadline = .zero
    }
    sendTunnelPackets()
    context.setDeadline(min(deadline, table.nextDeadline), for: registrations.client)
  }

  /// Runs the engine's timers, which must not take unread answers for silence.
  mutating func runTimers() {
    driver.yieldToCaller()
    feed { [polledAt = context.polledAt] engine, now in
      let delay = now.since(polledAt)
      if delay >= EngineDriver.latenessThreshold { engine.recordInputDelay(delay, now: now) }
      engine.advance(to: now)
    }
    delegate =
      driver.state.withLock { [now = context.polledAt] in $0.review(at: now) } ?? delegate
  }

  /// Tells the engine how long its packets have been waiting for dials, or for a dialer's tasks.
  mutating func reportDelays() {
    guard driver.mailbox != nil else { return }
    let now = MonotonicClock.now()
    table.tunnels.dials.doubtPeers(at: now) { [driver] in
      driver.state.withLock { $0.engine.healthyAddresses }
    }
    let backlog = table.tunnels.dials.backlog(at: now)
    if backlog > .zero { driver.state.withLock { $0.engine.recordDialDelay(backlog) } }
    guard let watch = table.stallWatch else { return }
    watch.check(at: now) { length in
      var isPause = false
      feed { engine, now in isPause = engine.recordStall(of: length, now: now) }
      return isPause
    }
  }

  private func drainActions() -> ([StreamAction], Instant) {
    driver.state.withLock { state in
      var actions: [StreamAction] = []
      swap(&actions, &state.actions)
      state.isWakePending = false
      state.scheduledDeadline = state.engine.nextDeadlineInPlace
      return (actions, state.scheduledDeadline)
    }
  }
}

// MARK: Datagrams
extension LoopTurn {
  /// Receives the queued datagrams, but only briefly, so that a flood can't hold up heartbeats.
  ///
  /// It continues after a partial batch, because some systems return only one datagram per call.
  mutating func receiveWaitingDatagrams() {
    let end = MonotonicClock.now().advanced(by: EngineDriver.latenessThreshold)
    while let count = receiveDatagrams(), count > 0, MonotonicClock.now() < end {}
  }

  /// Receives one batch of datagrams; returns their number, or nil if the socket failed.
  mutating func receiveDatagrams() -> Int? {
    guard let socket = table.sockets?.datagrams, table.registrations?.datagrams != nil else {
      return nil
    }
    do {
      try context.inbox.receive(from: socket)
    } catch {
      recordFailure(of: .datagrams, error)
      return nil
    }
    let count = context.inbox.count
    if count > 0 { handleDatagrams() }
    return count
  }

  /// Updates the socket's counters, and feeds the datagrams in the inbox to the engine.
  mutating func handleDatagrams() {
    table.outages[.datagrams].failureCount = 0
    let inbox = context.inbox
    let truncated = (0..<inbox.count).count { inbox.isTruncated(at: $0) }
    if truncated > 0 { driver.metrics.withLock { $0.receivesTruncated += truncated } }
    feedPackets(inbox)
  }

  /// Feeds the packets in the inbox to the engine, decrypting them first if the node has keys.
  mutating func feedPackets(_ inbox: DatagramInbox) {
    if let sealing = driver.sealing {
      openAndFeed(inbox, sealing)
      return
    }
    feedPackets(count: inbox.count) { index, engine, now in
      guard !inbox.isTruncated(at: index), let source = inbox.source(at: index) else { return 0 }
      return inbox.withDatagram(at: index) {
        engine.receive($0, from: source, now: now)
        return $0.count
      }
    }
  }

  /// Feeds packets in slices as large as a frame; `receive` returns the size of its packet.
  @inline(__always)
  mutating func feedPackets(count: Int, _ receive: (Int, inout Engine, Instant) -> Int) {
    var (index, size): (Int, Int) = (0, 0)
    repeat {
      if index > 0 { driver.yieldToCaller() }
      size = 0
      feed { engine, now in
        while index < count, size < FrameKind.payloadLimit {
          (size, index) = (size + receive(index, &engine, now), index + 1)
        }
      }
    } while size >= FrameKind.payloadLimit
  }
}
