import GrapevineCore
import GrapevineTransport

/// Admits requests to a loaded shard, and waits for them before the shard moves.
final class ShardGate: Sendable {
  private struct Request {
    let lane: ShardRequest.Lane
    let question: OpenQuestion
    let startedAt: Instant

    var stuckAt: Instant { question.call.deadline + Responder.stuckThreshold }
  }

  /// Decides which requests may still begin while the shard waits to move.
  private struct Move {
    let startedAt: Instant
    /// The time by which new requests should have ended.
    let endsAt: Instant
    /// The keys with requests from before the move.
    var slowKeys: Set<NameKey> = []
    var lowestDepth: UInt8 = .max
    /// The longest time that a request has taken which began during the move.
    var longestTime: TimeAmount = .zero

    func admits(_ lane: ShardRequest.Lane, now: Instant) -> Bool {
      // A running request may be waiting for a deeper one.
      guard lane.depth <= lowestDepth else { return true }
      // The move must wait for the slow keys anyway, so they needn't pause the others.
      return !slowKeys.isEmpty && !slowKeys.contains(lane.key)
        && now.advanced(by: 2 * longestTime) < endsAt
    }
  }

  private struct State {
    var requests: [Int: Request] = [:]
    var move: Move?
    /// The keys whose requests were cancelled halfway; they wait for the next load.
    var outdatedKeys: Set<NameKey> = []
    /// The number of open requests that `unload` has made.
    var unloadCallCount: Int = 0
  }

  /// The gate of the shard that the current task unloads.
  @TaskLocal static var unloading: ShardGate?

  private let lock: OwnershipLock
  private let state: Locked<State> = Locked(State())

  init(_ lock: OwnershipLock) { self.lock = lock }

  var isUnloadAsking: Bool { state.withLock { $0.unloadCallCount > 0 } }

  func changeUnloadCallCount(by difference: Int) {
    state.withLock { $0.unloadCallCount += difference }
  }

  func markOutdated(_ key: NameKey) { state.withLock { _ = $0.outdatedKeys.insert(key) } }

  /// Begins a request, or returns false if it must wait; the lock's `changes` signal when to retry.
  func admit(_ question: OpenQuestion, in lane: ShardRequest.Lane) -> Bool {
    state.withLock { state in
      let now = MonotonicClock.now()
      guard state.move?.admits(lane, now: now) != false, !state.outdatedKeys.contains(lane.key)
      else { return false }
      state.requests[question.number] = Request(lane: lane, question: question, startedAt: now)
      if let depth = state.move?.lowestDepth { state.move?.lowestDepth = min(depth, lane.depth) }
      return true
    }
  }

  /// Ends a request, and returns false if the shard may have been saved or moved without it.
  func end(_ question: OpenQuestion) -> Bool {
    // Check first, since the shard can move as soon as its last request is gone.
    let isHeld = lock.isHeld
    defer { if state.withLock({ $0.move != nil }) { lock.changes.wake() } }
    return state.withLock { state in
      guard let request = state.requests.removeValue(forKey: question.number) else { return false }
      if let move = state.move, request.startedAt >= move.startedAt {
        state.move?.longestTime = max(
          move.longestTime,
          MonotonicClock.now().since(request.startedAt)
        )
      }
      return isHeld
    }
  }

  /// Waits until no request runs, and admits none afterward.
  ///
  /// It gives up on stuck requests, and on all others when an eighth of `drain` is left to unload.
  func close(drain: Duration, on loop: Node.Loop) async {
    let (start, eighth) = (MonotonicClock.now(), TimeAmount(drain).eighth)
    let deadline = start.advanced(by: 7 * eighth)
    state.withLock { $0.move = Move(startedAt: start, endsAt: deadline - eighth.quarter) }
    while case let running = updateMove(deadline: deadline), !running.isEmpty {
      let isHeld = lock.isHeld
      if !isHeld { for request in running { request.question.cancel() } }
      lock.changes.wake()
      await lock.changes.wait(
        for: lock.isHeld != isHeld || hasEnded(anyOf: running),
        until: running.reduce(deadline) { min($0, $1.stuckAt) },
        on: loop
      )
    }
  }

  /// Cancels and forgets the requests that are out of time, and returns the others.
  private func updateMove(deadline: Instant) -> [Request] {
    var late: [Request] = []
    defer { for request in late { request.question.cancel() } }
    return state.withLock { state in
      let (now, start) = (MonotonicClock.now(), state.move?.startedAt ?? .zero)
      late = state.requests.values.filter { now >= min(deadline, $0.stuckAt) }
      for request in late { state.requests[request.question.number] = nil }
      state.outdatedKeys.formUnion(late.map(\.lane.key))
      let running = Array(state.requests.values)
      state.move?.slowKeys = Set(running.filter { $0.startedAt < start }.map(\.lane.key))
      state.move?.lowestDepth = running.map(\.lane.depth).min() ?? .max
      return running
    }
  }

  private func hasEnded(anyOf requests: [Request]) -> Bool {
    state.withLock { state in requests.contains { state.requests[$0.question.number] == nil } }
  }
}
