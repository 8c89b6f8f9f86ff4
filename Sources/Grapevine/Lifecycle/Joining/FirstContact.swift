import GrapevineCore
import GrapevineTransport

/// Tracks a node's first attempts to join, until its seeds have answered or failed.
final class FirstContact: Sendable {
  private struct State {
    var attemptCount: Int = 0
    var endsAt: Instant = .never
  }

  private let state: Locked<State> = Locked(State())
  private let changes: Waiters = Waiters()

  /// The end of the wait, which is zero if no attempt is in progress.
  private var endsAt: Instant { state.withLock { $0.attemptCount == 0 ? .zero : $0.endsAt } }

  var isOver: Bool { MonotonicClock.now() >= endsAt }

  func beginAttempt() { state.withLock { $0.attemptCount += 1 } }

  /// Ends an attempt; once one has joined, silent seeds get only a short while longer.
  func endAttempt(hasJoined: Bool = false) {
    state.withLock { state in
      state.attemptCount -= 1
      if hasJoined { state.endsAt = min(state.endsAt, MonotonicClock.now() + Node.joinGracePeriod) }
      if state.attemptCount == 0 { state.endsAt = .zero }
    }
    changes.wake()
  }

  func end() {
    state.withLock { $0.endsAt = .zero }
    changes.wake()
  }

  fileprivate func wait(on loop: Node.Loop) async {
    while case let end = endsAt, MonotonicClock.now() < end, !Task.isCancelled {
      await changes.wait(until: end, on: loop) { endsAt != end }
    }
  }
}

extension Node {
  /// Waits until the node has tried its seeds once, so that its views show the cluster.
  ///
  /// The call returns when every seed has answered or failed. Once one seed has answered, the
  /// others get ``joinGracePeriod``. It also covers a first ``join(_:timeout:)`` that is in
  /// progress. If no seed answers, the call returns normally, and the node keeps trying them.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task was cancelled.
  public func waitForSeeds() async throws(NodeError) {
    await seedRefresher.firstContact.wait(on: loop)
    guard !Task.isCancelled else { throw .cancelled(name) }
    try hub.checkActive(name)
  }
}
