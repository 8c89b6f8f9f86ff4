public import Testing

/// Lets few suites run at a time of those that wait for sockets and times.
///
/// A node that is starved of its processor is called down, as it should, and who waits for it
/// gives up. Waiting for one's turn does not count towards a test's time limit.
public struct Turn: SuiteTrait, TestScoping {
  private static let gate = Turnstile()

  /// Ends once the threads that all tests share have kept up for a while.
  ///
  /// All tests start together. Until those without a trait are done, a task that wakes up waits
  /// behind all of them, which can take a minute.
  private static let rush = Task {
    var promptCount = 0
    while promptCount < 10 {
      let time = try await ContinuousClock().measure {
        try await Task.sleep(for: .milliseconds(30))
      }
      promptCount = time < .milliseconds(300) ? promptCount + 1 : 0
    }
  }

  /// How many of the turnstile's places the suite takes.
  fileprivate let width: Int

  /// Runs a suite when it is its turn.
  public func provideScope(
    for test: Test,
    testCase: Test.Case?,
    performing body: @concurrent @Sendable () async throws -> Void
  ) async throws {
    try await Self.rush.value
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
  /// Together with five others.
  public static var inTurn: Turn { Turn(width: 2) }

  /// Together with three others, for those that depend on timing.
  public static var amongFew: Turn { Turn(width: 3) }

  /// For those that measure time or flood the machine.
  public static var alone: Turn { Turn(width: Turnstile.width) }
}

/// Lets suites in as long as there is room for them, the narrow ones first.
private actor Turnstile {
  static let width = 12

  private var room = Turnstile.width
  private var waiting: [(width: Int, continuation: CheckedContinuation<Void, Never>)] = []

  func enter(_ width: Int) async {
    await withCheckedContinuation { continuation in
      waiting.append((width, continuation))
      admit()
    }
  }

  func leave(_ width: Int) {
    room += width
    admit()
  }

  private func admit() {
    while let index = waiting.indices.min(by: { waiting[$0].width < waiting[$1].width }),
      waiting[index].width <= room
    {
      let next = waiting.remove(at: index)
      room -= next.width
      next.continuation.resume()
    }
  }
}
