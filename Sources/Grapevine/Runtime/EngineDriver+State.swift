internal import GrapevineCore
internal import GrapevineTransport

/// Holds the state behind the engine's lock, and drains the engine's outputs.
extension EngineDriver {
  /// The state that the engine's lock protects.
  struct State {
    var engine: Engine
    var delegate: (any NodeRuntimeDelegate)?
    /// The UDP socket, which any thread may send on; nil after shutdown or without UDP.
    var socket: DatagramSocket?
    /// The driver's ID on the event loop; nil until it is attached.
    var clientID: ClientID?
    var hasEnded = false
    /// Stream actions from the engine, queued for the loop to perform in order.
    var actions: [StreamAction] = []
    /// The engine deadline that the loop's timer was last set for.
    var scheduledDeadline = Instant.never
    /// Whether a wake-up of the loop is pending.
    var isWakePending = false
    /// The last version of the node's own state that was reported to the delegate.
    var reportedVersion: Version = 0
    var nextReviewAt: Instant = .zero
    /// Injected packet loss; nil except in tests and evaluations.
    var loss: SendLoss?
  }

  /// The work to do after releasing the engine's lock.
  struct PendingWork {
    /// The packets to send on `socket`.
    var outbox: DatagramOutbox?
    var socket: DatagramSocket?
    /// The delegate to call `deliver` on; nil if it collected nothing.
    var delegate: (any NodeRuntimeDelegate)?
    /// The loop client to wake; nil unless there are stream actions or the deadline moved earlier.
    var clientToWake: ClientID?
    /// The driver's ID on the event loop.
    var client: ClientID?
    /// Whether the batch filled up, so that the engine may have more packets.
    var hasMorePackets = false
  }
}

extension EngineDriver.State {
  /// Whether the driver is attached to a loop and has not been shut down.
  var isRunning: Bool { clientID != nil && !hasEnded }

  /// Lets the delegate review the engine if that is due, and returns it if it must deliver.
  mutating func review(at now: Instant) -> (any NodeRuntimeDelegate)? {
    guard now >= nextReviewAt || engine.wantsProblems, isRunning else { return nil }
    nextReviewAt = now + .seconds(2)
    return delegate?.review(&engine, now: MonotonicClock.now()) == true ? delegate : nil
  }

  /// Drains the engine's outputs: events to the delegate, stream actions to the queue, and at most
  /// one batch of packets to `outbox`.
  mutating func drainOutputs(
    into outbox: @autoclosure () -> DatagramOutbox,
    at now: Instant
  ) -> EngineDriver.PendingWork {
    var work = EngineDriver.PendingWork()
    while let event = engine.nextEvent() {
      delegate?.collect(event, now: now)
      work.delegate = delegate
    }
    work.delegate?.finishCollecting(in: engine, now: now)
    let (version, hasDatagrams) = engine.outputInPlace
    if version != reportedVersion {
      if delegate?.collectOwnChanges(after: reportedVersion, in: engine) == true {
        work.delegate = delegate
      }
      reportedVersion = version
    }
    while let action = engine.nextStreamAction() { actions.append(action) }
    guard hasDatagrams else { return work }
    let outbox = outbox()
    outbox.allowsTrains = engine.allowsTrains
    work.hasMorePackets = true
    while outbox.count < DatagramOutbox.batchSize {
      let hasAppended = outbox.append { bytes in
        loss.next(into: &bytes) { engine.nextDatagram(into: &$0) }
      }
      guard hasAppended else {
        work.hasMorePackets = false
        break
      }
    }
    work.outbox = outbox
    work.socket = socket
    return work
  }

  /// Drains the engine's outputs on a thread other than the loop's.
  ///
  /// It borrows a spare outbox from the loop, and determines whether the loop must be woken.
  mutating func drainOutputs(at now: Instant, on loop: EventLoop) -> EngineDriver.PendingWork {
    guard isRunning else { return EngineDriver.PendingWork() }
    var work = drainOutputs(into: loop.acquireOutbox(), at: now)
    work.client = clientID
    guard !isWakePending, !actions.isEmpty || engine.nextDeadlineInPlace < scheduledDeadline else {
      return work
    }
    isWakePending = true
    work.clientToWake = clientID
    return work
  }
}
