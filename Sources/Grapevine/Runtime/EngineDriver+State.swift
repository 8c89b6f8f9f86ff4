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
    var knownDeadline = Instant.never
    /// Whether a wake-up of the loop is pending.
    var isPoked = false
    /// The last version of the node's own state that was reported to the delegate.
    var ownVersion: Version = 0
    /// Injected packet loss; nil except in tests and evaluations.
    var loss: SendLoss?
  }

  /// The work to do after releasing the engine's lock.
  struct Outcome {
    /// The packets to send on `socket`.
    var outbox: DatagramOutbox?
    var socket: DatagramSocket?
    /// The delegate to call `deliver` on; nil if it collected nothing.
    var delegate: (any NodeRuntimeDelegate)?
    /// The loop client to wake for stream actions or an earlier deadline; nil if there is no need.
    var poke: ClientID?
    /// The driver's ID on the event loop.
    var client: ClientID?
    /// Whether the batch filled up, so that the engine may have more packets.
    var isUnfinished = false
  }
}

extension EngineDriver.State {
  /// Whether the driver is attached to a loop and has not been shut down.
  var isRunning: Bool { clientID != nil && !hasEnded }

  /// Drains the engine's outputs: events to the delegate, stream actions to the queue, and at most
  /// one batch of packets to `outbox`.
  mutating func pull(
    into outbox: @autoclosure () -> DatagramOutbox,
    at now: Instant
  ) -> EngineDriver.Outcome {
    var outcome = EngineDriver.Outcome()
    while let event = engine.nextEvent() {
      delegate?.collect(event, now: now)
      outcome.delegate = delegate
    }
    if case let version = engine.ownVersion, version != ownVersion {
      if delegate?.collectOwnChanges(after: ownVersion, in: engine) == true {
        outcome.delegate = delegate
      }
      ownVersion = version
    }
    while let action = engine.nextStreamAction() { actions.append(action) }
    guard engine.hasDatagrams else { return outcome }
    let outbox = outbox()
    outcome.isUnfinished = true
    while outbox.count < DatagramOutbox.batchSize {
      let hasAppended = outbox.append { bytes in
        loss.next(into: &bytes) { engine.nextDatagram(into: &$0) }
      }
      guard hasAppended else {
        outcome.isUnfinished = false
        break
      }
    }
    outcome.outbox = outbox
    outcome.socket = socket
    return outcome
  }

  /// Drains the engine's outputs on a thread other than the loop's.
  ///
  /// It borrows a spare outbox from the loop, and determines whether the loop must be woken.
  mutating func pull(at now: Instant, on loop: EventLoop) -> EngineDriver.Outcome {
    guard isRunning else { return EngineDriver.Outcome() }
    var outcome = pull(into: loop.takeOutbox(), at: now)
    outcome.client = clientID
    guard !isPoked, !actions.isEmpty || engine.nextDeadline < knownDeadline else { return outcome }
    isPoked = true
    outcome.poke = clientID
    return outcome
  }
}
