internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineTransport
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
    let threadCount = min(jobs ?? MachineInfo.processorCount, count)
    let pool = SeedPool(threadCount: threadCount)
    for _ in 0..<threadCount {
      try NativeThread.start(name: "seeds") { pool.work(count: count, body) }
    }
    while pool.state.withLock({ $0.working }) > 0 {
      MachineClock.sleep(.milliseconds(20))
      report(pool.state.withLock { $0.done })
    }
  }

  private func work(count: Int, _ body: (Int) -> Bool) {
    // An alternate stack lets `TrapReport` run after a stack overflow.
    var stack = stack_t(ss_sp: malloc(65_536), ss_flags: 0, ss_size: 65_536)
    sigaltstack(&stack, nil)
    defer {
      stack.ss_flags = CInt(SS_DISABLE)
      sigaltstack(&stack, nil)
      free(stack.ss_sp)
    }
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
