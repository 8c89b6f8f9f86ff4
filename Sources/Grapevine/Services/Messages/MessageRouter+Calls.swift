import GrapevineCore
import GrapevineRequests
import GrapevineTransport
import Synchronization

// Runs the node's `Caller` for the tasks that send messages.
extension MessageRouter {
  var hasOpenCalls: Bool { state.withLock { !$0.calls.caller.isIdle } }
  var waitingCount: Int { state.withLock { $0.calls.caller.waitingCount } }

  func makeTicket() -> Int { lastTicket.add(1, ordering: .relaxed).newValue }

  /// Call this under the engine's lock.
  func setPhase(_ phase: Caller.Phase) {
    state.withLock { if $0.calls.caller.phase != .left { $0.calls.caller.phase = phase } }
  }

  /// Sends a message, and returns its first result; `group` gets all results.
  func result(of message: Outgoing, for group: PendingCall? = nil, on runtime: NodeRuntime) async
    -> CallResult
  {
    let ticket = group?.ticket ?? makeTicket()
    let result = await withTaskCancellationHandler {
      await withCheckedContinuation { (waiter: CallDriver.Waiter) in
        withCaller(on: runtime) { state, engine, now in
          guard !state.hasEnded, !Task.isCancelled else {
            return state.calls.toResume.append((waiter, .cancelled(wasSent: false)))
          }
          state.calls.waiters[ticket] = waiter
          if let group { state.calls.groups[ticket] = group }
          batcher.prepare(&engine, of: runtime, now: now)
          state.calls.caller.submit(message, as: ticket, &engine, now: now)
        }
      }
    } onCancel: {
      // This runs under the task's own lock, so it must not resume other tasks.
      state.withLock { $0.calls.waiters.removeValue(forKey: ticket) }?.resume(returning: nil)
    }
    guard let result else { return .cancelled(wasSent: cancel(ticket, on: runtime)) }
    batcher.changeReadyCount(by: -1)
    return result
  }

  /// Stops collecting a group's answers.
  func cancel(_ group: PendingCall) {
    guard let runtime = state.withLock({ $0.calls.groups[group.ticket] == nil ? nil : $0.runtime })
    else { return }
    _ = cancel(group.ticket, on: runtime)
  }

  /// Gives the caller an input under the engine's lock, and then delivers the results.
  func withCaller(on runtime: NodeRuntime, _ body: (inout State, inout Engine, Instant) -> Void) {
    let needsDelivery = runtime.withEngine { engine, now in
      state.withLock { state in
        state.calls.caller.membersVersion = peerPublisher.changeCount
        body(&state, &engine, now)
        state.calls.applyActions(&state.receivers, topics, now: now)
        if state.calls.caller.isCalling { state.receivers.acceptQueuedSends() }
        if state.receivers.refusesCalls { state.receivers.wake(progress) }
        updateTimer(&state, runtime)
        return state.needsDelivery
      }
    }
    if needsDelivery { deliver() }
  }

  private func cancel(_ ticket: Int, on runtime: NodeRuntime) -> Bool {
    var wasSent = true
    withCaller(on: runtime) { state, engine, _ in
      state.calls.groups[ticket] = nil
      wasSent = state.calls.caller.cancel(ticket, &engine)
    }
    return wasSent
  }

  private func updateTimer(_ state: inout State, _ runtime: NodeRuntime) {
    guard state.calls.caller.isWaiting else { return }
    if let time = state.calls.wakesAt {
      guard state.calls.caller.nextDeadline < time else { return }
      state.receivers.wake(peerPublisher.waiters)
    } else if let loop = state.loop {
      Task.detached { await self.followWaitingMessages(runtime, loop) }
    }
    state.calls.wakesAt = .zero
  }

  /// Advances the caller at its deadlines and when the members change, until no message waits.
  private func followWaitingMessages(_ runtime: NodeRuntime, _ loop: Node.Loop) async {
    while true {
      var (deadline, version): (Instant?, UInt64) = (nil, 0)
      withCaller(on: runtime) { state, engine, now in
        state.calls.caller.advance(&engine, now: now)
        if state.calls.caller.isWaiting { deadline = state.calls.caller.nextDeadline }
        (state.calls.wakesAt, version) = (deadline, state.calls.caller.membersVersion)
      }
      guard let deadline else { return }
      await peerPublisher.waiters.wait(until: deadline, on: loop) {
        peerPublisher.changeCount != version
          || state.withLock { $0.calls.wakesAt != deadline || $0.hasEnded }
      }
    }
  }
}
