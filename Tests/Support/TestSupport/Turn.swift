public import Testing

/// A trait that limits how many suites with real sockets and timers run concurrently.
///
/// On an overloaded machine, starved nodes are correctly declared down, and tests time out. Time
/// spent waiting to start doesn't count toward a test's time limit.
public struct Turn: SuiteTrait, TestScoping {
  private static let gate = Turnstile()

  /// Completes once the shared thread pool has been responsive for a while.
  ///
  /// All tests start together. Until the tests without a trait have finished, a task that wakes up
  /// queues behind them, which can take a minute.
  private static let startupRush = Task {
    var promptCount = 0
    while promptCount < 10 {
      let time = try await ContinuousClock().measure {
        try await Task.sleep(for: .milliseconds(30))
      }
      promptCount = time < .milliseconds(300) ? promptCount + 1 : 0
    }
  }

  /// How many of the turnstile's slots the suite occupies.
  fileprivate let width: Int

  /// Waits for enough free slots, then runs the suite.
  public func provideScope(
    for test: Test,
    testCase: Test.Case?,
    performing body: @concurrent @Sendable () async throws -> Void
  ) async throws {
    try await Self.startupRush.value
    await Self.gate.enter(width)
    do {
      try await body()
    } catch {
      await Self.gate.leave(width)
      throw error
    }
    await Self.gate.leave(width)
  }
}

extension Trait where Self == Turn {
  /// Runs the suite alongside at most five others.
  public static var inTurn: Turn { Turn(width: 2) }

  /// Runs the suite alongside fewer others, for tests that depend on timing.
  public static var amongFew: Turn { Turn(width: 3) }

  /// Runs the suite exclusively, for tests that measure time or saturate the machine.
  public static var alone: Turn { Turn(width: Turnstile.width) }
}

/// A weighted semaphore that admits the suites that need the fewest slots first.
private actor Turnstile {
  static let width = 12

  private var freeSlots = Turnstile.width
  private var waiting: [(width: Int, continuation: CheckedContinuation<Void, Never>)] = []

  func enter(_ width: Int) async {
    await withCheckedContinuation { continuation in
      waiting.append((width, continuation))
      admit()
    }
  }

  func leave(_ width: Int) {
    freeSlots += width
    admit()
  }

  private func admit() {
    while let index = waiting.indices.min(by: { waiting[$0].width < waiting[$1].width }),
      waiting[index].width <= freeSlots
    {
      let next = waiting.remove(at: index)
      freeSlots -= next.width
      next.continuation.resume()
    }
  }
}
