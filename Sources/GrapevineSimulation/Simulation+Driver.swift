import GrapevineCore

// Drives each engine: drains its outputs, schedules its wake-ups and runs the checks.
extension Simulation {
  /// Drains and handles all outputs of a node's engine after an input.
  func drive(_ node: Int, after input: Input) {
    repeat {
      while let target = nodes[node].engine.nextDatagram(into: &datagram) {
        transmit(datagram, from: node, to: target)
        datagram.removeAll(keepingCapacity: true)
      }
    } while performStreamActions(node)
    while let event = nodes[node].engine.nextEvent() { handleEvent(event, at: node) }
    scheduleWake(node)
    nodes[node].read { checks.didHandle(input, $0, at: node, in: self) }
  }

  /// Schedules a wake-up at the engine's deadline, unless an earlier wake-up is already scheduled.
  func scheduleWake(_ node: Int) {
    let deadline = nodes[node].deadline
    fingerprint.absorb(deadline.nanoseconds)
    nodes[node].reportedDeadline = deadline
    let wakeTime = max(time, nodes[node].clock.time(of: deadline))
    guard wakeTime < nodes[node].wakeTime else { return }
    nodes[node].wakeTime = wakeTime
    heap.push(.wake(node: node), at: wakeTime)
  }

  /// Advances the engine if this wake-up is not stale and the engine's deadline has passed.
  ///
  /// - Returns: Whether the engine was called.
  func wake(_ node: Int) -> Bool {
    guard nodes[node].state == .running, nodes[node].wakeTime == time else { return false }
    nodes[node].wakeTime = .max
    let reading = clockReading(of: node)
    guard nodes[node].deadline <= reading else {
      scheduleWake(node)
      return false
    }
    hashInput(node, code: 1)
    nodes[node].engine.advance(to: reading)
    drive(node, after: .deadline(next: nodes[node].deadline))
    return true
  }

  /// Mixes the time, the node and a code for the kind of input into the run's fingerprint.
  func hashInput(_ node: Int, code: UInt64) {
    fingerprint.absorb(time)
    fingerprint.absorb(UInt64(node) << 8 | code)
  }

  /// Records the first violation, which the run then throws.
  package func fail(_ check: any Guarantee.Type, _ node: Int, _ detail: String) {
    if violation == nil { violation = makeViolation(check, node, detail) }
  }

  /// Creates a violation of `check` by a node at the current time.
  package func makeViolation(_ check: any Guarantee.Type, _ node: Int, _ detail: String)
    -> Violation
  {
    Violation(
      check: check.name,
      reason: check.guarantee,
      seed: seed,
      time: now,
      node: node,
      detail: detail
    )
  }

  func handleEvent(_ event: EngineEvent, at node: Int) {
    let observed = ObservedEvent(time: now, node: node, event: event)
    trace?.event(observed)
    fingerprint.absorb(event)
    checks.didEmit(event, by: node, in: self)
    switch event {
    // Messages aren't logged: they would retain their payloads and evict member events.
    case .message:
      eventHandler?(observed)
      return
    case .joining(let action): perform(action, at: node)
    case .generationRaised(let id): recordIdentityChange(node, to: id)
    case .superseded:
      nodes[node].isSuperseded = true
      recordEnd(node)
    case .member, .joinFinished, .leaveFinished, .replicationFinished, .reachabilityChecked,
      .stateRefused, .replicationUnheard,
      .answersByStreamOnly, .wasPaused, .peerChanged, .lockGranted, .lockLost, .lockQueued, .detail,
      .moved,
      .addressShared, .heardButNotReached, .mute:
      break
    }
    if nodes[node].events.count >= eventLogLimit {
      nodes[node].missedEventCount += 1
      if eventLogLimit > 0, nodes[node].events.popFirst() != nil {
        nodes[node].events.append(observed)
      }
    } else {
      nodes[node].events.append(observed)
    }
    eventHandler?(observed)
  }
}
