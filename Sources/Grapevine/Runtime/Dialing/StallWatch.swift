import GrapevineCore
import GrapevineTransport

/// Notices that the tasks of a program's own transport don't get to run.
///
/// The engine has a thread of its own, so it stays on time while its bytes are stuck.
final class StallWatch: Sendable {
  private struct State {
    /// Where the transport's tasks run; nil for Swift's task pool.
    var executor: (any TaskExecutor)?
    var sampleStartedAt: Instant = .zero
    var isSampling: Bool = false
    var nextReportAt: Instant = .zero
  }

  /// How often a sample queues for a thread, which is about as often as a ping and its ack do.
  private static let hopCount: Int = 4

  private let state: Locked<State> = Locked(State())
  private let interval: TimeAmount
  private let dialerExecutor: (any TaskExecutor)?
  private let log: NodeLog

  init(interval: Duration, dialerExecutor: (any TaskExecutor)?, log: NodeLog) {
    (self.interval, self.dialerExecutor, self.log) = (TimeAmount(interval), dialerExecutor, log)
  }

  /// When to call `check` at the latest; otherwise the node's own timers are frequent enough.
  var nextDue: Instant { state.withLock { $0.isSampling ? $0.nextReportAt : .never } }

  /// Watches the dialer's executor instead of the task pool, and returns it.
  func watchDialerExecutor() -> (any TaskExecutor)? {
    state.withLock { $0.executor = dialerExecutor }
    return dialerExecutor
  }

  /// Starts a sample, or calls `report` with the age of one that is overdue.
  ///
  /// `report` returns whether the stall counts as a pause.
  func check(at now: Instant, report: (TimeAmount) -> Bool) {
    let length: TimeAmount? = state.withLock { state in
      guard now >= state.nextReportAt else { return nil }
      if state.isSampling {
        state.nextReportAt = now.advanced(by: interval.quarter)
        return now.since(state.sampleStartedAt)
      }
      (state.isSampling, state.sampleStartedAt) = (true, now)
      state.nextReportAt = now.advanced(by: interval.half)
      Task(executorPreference: state.executor) { await self.sample() }
      return nil
    }
    guard let length, report(length) else { return }
    log.report(.init(.tasks), .recurring, .warning, "busy tasks hold up the transport", [:])
  }

  private func sample() async {
    for _ in 1..<Self.hopCount { await Task.yield() }
    state.withLock { $0.isSampling = false }
  }
}
