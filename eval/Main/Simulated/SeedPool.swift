internal import EvalScenarios
internal import GrapevineCommandLine
internal import Synchronization

/// Hands the indices of independent runs to several threads.
final class SeedPool: Sendable {
  private let state: Mutex<(next: Int, done: Int, working: Int, isStopped: Bool)>

  private init(threadCount: Int) { state = Mutex((0, 0, threadCount, false)) }

  /// Calls `body` with each index below `count`, until a call returns false.
  ///
  /// `report` gets the number of finished runs from time to time.
  static func run(
    count: Int,
    jobs: Int?,
    report: (Int) -> Void,
    body: @escaping @Sendable (Int) -> Bool
  ) throws {
    let threadCount = min(jobs ?? WorkerThread.processorCount, count)
    let pool = SeedPool(threadCount: threadCount)
    for _ in 0..<threadCount { try WorkerThread { pool.work(count: count, body) }.detach() }
    while pool.state.withLock({ $0.working }) > 0 {
      MachineClock.sleep(.milliseconds(20))
      report(pool.state.withLock { $0.done })
    }
  }

  private func work(count: Int, _ body: (Int) -> Bool) {
    while let index = nextIndex(below: count) {
      let shouldContinue = body(index)
      state.withLock { ($0.done, $0.isStopped) = ($0.done + 1, $0.isStopped || !shouldContinue) }
    }
    TrapReport.setMessage(nil)
    state.withLock { $0.working -= 1 }
  }

  private func nextIndex(below count: Int) -> Int? {
    state.withLock { state in
      guard state.next < count, !state.isStopped else { return nil }
      state.next += 1
      return state.next - 1
    }
  }
}
