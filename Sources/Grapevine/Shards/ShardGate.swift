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

  func end(_ question: OpenQuestion) {
    state.withLock { $0.requests[question.number] = nil }
    if !lock.isInUse { lock.changes.wake() }
  }

  /// Stops admitting requests, and waits for those that aren't stuck.
  ///
  /// For up to half of the drain period, only keys with earlier requests are held back. A slow key
  /// then doesn't pause its whole shard. Requests are cancelled only when the lock ends.
  func close(drain: Duration, on loop: Node.Loop) async {
    let closesAt = MonotonicClock.now() + drain / 2
    var slow = runningRequests
    while !slow.isEmpty, lock.isHeld, MonotonicClock.now() < closesAt {
      state.withLock { $0.phase = .closing(Set(slow.map(\.key))) }
      lock.changes.wake()
      await waitForEnd(ofAny: slow, until: closesAt, on: loop) { !lock.isHeld }
      slow.removeAll { !isRunning($0) }
    }
    state.withLock { $0.phase = .closed }
    while case let requests = runningRequests, !requests.isEmpty {
      let isHeld = lock.isHeld
      if !isHeld { for request in requests { request.question.cancel() } }
      await waitForEnd(ofAny: requests, until: .never, on: loop) { lock.isHeld != isHeld }
    }
  }

  private var runningRequests: [Request] { state.withLock { $0.requests }.values.filter(isRunning) }

  private func isRunning(_ request: Request) -> Bool {
    MonotonicClock.now() < request.stuckAt
      && state.withLock { $0.requests[request.question.number] != nil }
  }

  private func waitForEnd(
    ofAny requests: [Request],
    until deadline: Instant,
    on loop: Node.Loop,
    unless hasChanged: () -> Bool
  ) async {
    let deadline = requests.reduce(deadline) { min($0, $1.stuckAt) }
    await lock.changes.wait(
      for: hasChanged() || !requests.allSatisfy(isRunning),
      until: deadline,
      on: loop
    )
  }
}
