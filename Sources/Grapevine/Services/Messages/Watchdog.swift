import GrapevineCore
import GrapevineTransport

/// Reports each run of a sequential handler that takes too long, without a timer for every run.
final class Watchdog: Sendable {
  private struct State {
    /// When the current run counts as stuck; nil between runs, and once it is reported.
    var dueAt: Instant?
    var timer: Task<Void, Never>?
  }

  /// The default timeout of a `send`.
  private static let limit: Duration = .seconds(10)

  private let loop: Node.Loop
  private let report: @Sendable () -> Void
  private let state: Locked<State> = Locked(State())

  init(on loop: Node.Loop, report: @escaping @Sendable () -> Void) {
    self.loop = loop
    self.report = report
  }

  func beginRun() {
    state.withLock { state in
      state.dueAt = MonotonicClock.now() + Self.limit
      state.timer = state.timer ?? Task { await watch() }
    }
  }

  /// Returns whether the run was reported.
  func endRun() -> Bool { state.withLock { $0.dueAt.take() == nil } }

  func stop() { state.withLock { $0.timer }?.cancel() }

  private func watch() async {
    // Waiting first keeps quick runs from starting a task each.
    var wakesAt: Instant? = MonotonicClock.now() + Self.limit
    while let time = wakesAt, !Task.isCancelled {
      await loop.wait(for: Promise(), until: time)
      state.withLock { state in
        let isStuck = state.dueAt ?? .never <= MonotonicClock.now()
        if isStuck || state.dueAt == nil { state = State() }
        wakesAt = state.dueAt
        // Report under the lock, so that the end of the run can't come first.
        if isStuck { report() }
      }
    }
  }
}
