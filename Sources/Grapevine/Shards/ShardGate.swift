import GrapevineCore
import GrapevineTransport

/// Admits requests to a loaded shard, and waits for them before the shard moves.
final class ShardGate: Sendable {
  private struct Request {
    let key: NameKey
    let question: OpenQuestion

    var stuckAt: Instant { question.call.deadline + Responder.stuckThreshold }
  }

  private enum Phase {
    case open
    /// The move waits for these keys, while all other keys are still served.
    case closing(Set<NameKey>)
    case closed
  }

  private struct State {
    var phase: Phase = .open
    var requests: [Int: Request] = [:]
  }

  let lock: OwnershipLock
  private let state: Locked<State> = Locked(State())

  init(_ lock: OwnershipLock) { self.lock = lock }

  /// Begins a request, or returns false if it must wait; the lock's `changes` signal when to retry.
  func admit(_ question: OpenQuestion, key: NameKey) -> Bool {
    state.withLock { state in
      switch state.phase {
      case .closed: return false
      case .closing(let keys) where keys.contains(key): return false
      case .open, .closing:
        state.requests[question.number] = Request(key: key, question: question)
        return true
      }
    }
  }

  /// Ends a request, and returns false if the shard may have been saved or moved without it.
  func end(_ question: OpenQuestion) -> Bool {
    // Check first, since the shard can move as soon as its last request is gone.
    let isHeld = lock.isHeld
    let request = state.withLock { $0.requests.removeValue(forKey: question.number) }
    if !lock.isInUse { lock.changes.wake() }
    return isHeld && request != nil
  }

  /// Stops admitting requests, and waits for those that aren't stuck.
  ///
  /// At first only keys with earlier requests are held back, so that a slow key doesn't pause its
  /// whole shard. The last eighth of the drain period is left for unloading.
  func close(drain: Duration, on loop: Node.Loop) async {
    let (start, eighth) = (MonotonicClock.now(), TimeAmount(drain).eighth)
    await finishRequests(by: start.advanced(by: 6 * eighth), on: loop) {
      .closing(Set($0.map(\.key)))
    }
    await finishRequests(by: start.advanced(by: 7 * eighth), on: loop) { _ in .closed }
  }

  /// Waits for the current requests, and cancels and forgets those that don't end in time.
  private func finishRequests(by deadline: Instant, on loop: Node.Loop, phase: ([Request]) -> Phase)
    async
  {
    let requests: [Request] = state.withLock { state in
      state.phase = phase(Array(state.requests.values))
      return Array(state.requests.values)
    }
    var running = requests.filter(isRunning)
    while !running.isEmpty, MonotonicClock.now() < deadline {
      let isHeld = lock.isHeld
      if !isHeld { for request in running { request.question.cancel() } }
      await lock.changes.wait(
        for: lock.isHeld != isHeld || !running.allSatisfy(isRunning),
        until: running.reduce(deadline) { min($0, $1.stuckAt) },
        on: loop
      )
      running = running.filter(isRunning)
      guard !running.isEmpty else { break }
      state.withLock { $0.phase = phase(running) }
      lock.changes.wake()
    }
    for request in requests {
      state.withLock { $0.requests.removeValue(forKey: request.question.number) }?.question.cancel()
    }
  }

  private func isRunning(_ request: Request) -> Bool {
    MonotonicClock.now() < request.stuckAt
      && state.withLock { $0.requests[request.question.number] != nil }
  }
}
