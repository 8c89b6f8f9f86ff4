import GrapevineCore
import GrapevineTransport

/// The questions on one topic, and how many of them the handler works on.
final class Responder: Sendable {
  /// A question's place among the `answerLimit`; it is free while its handler waits for a call.
  final class Slot: Sendable {
    @TaskLocal private static var current: Slot?

    private let responder: Responder
    private let state = Locked((waitCount: 0, hasEnded: false))

    fileprivate init(_ responder: Responder) {
      self.responder = responder
    }

    /// Says that the task works for a handler that hasn't answered yet.
    static var isHeld: Bool { current?.state.withLock { !$0.hasEnded } ?? false }

    /// Frees the task's slot, if it has one, while `body` waits for other handlers.
    static func lend<Value>(
      isolation: isolated (any Actor)? = #isolation,
      _ body: () async -> Value
    ) async -> Value {
      let slot = current
      slot?.change { $0.waitCount += 1 }
      defer { slot?.change { $0.waitCount -= 1 } }
      return await body()
    }

    fileprivate func run(_ body: () async -> Void) async {
      await Self.$current.withValue(self, operation: body)
      responder.counts.withLock { $0.open -= 1 }
      change { $0.hasEnded = true }
    }

    private func change(_ body: (inout (waitCount: Int, hasEnded: Bool)) -> Void) {
      state.withLock { state in
        let wasActive = state == (0, false)
        body(&state)
        let change = (state == (0, false) ? 1 : 0) - (wasActive ? 1 : 0)
        responder.counts.withLock { $0.active += change }
      }
      responder.vacancies.wake()
    }
  }

  let inbox: Inbox<IncomingCall>
  private let answerLimit: Int
  /// The questions whose handlers have begun, and those among them that wait for no call.
  private let counts = Locked((open: 0, active: 0))
  private let vacancies = Waiters()

  init(_ inbox: Inbox<IncomingCall>, answerLimit: Int) {
    self.inbox = inbox
    self.answerLimit = answerLimit
  }

  /// Runs `answer` for each question, in a task of its own, until the inbox ends.
  func serve(_ answer: @escaping @Sendable (IncomingCall) async -> Void) async {
    await withDiscardingTaskGroup { group in
      while true {
        while !hasVacancy, !Task.isCancelled { await vacancies.wait { hasVacancy } }
        guard case .element(let call)? = await inbox.next() else { return }
        counts.withLock { $0 = ($0.open + 1, $0.active + 1) }
        group.addTask { await Slot(self).run { await answer(call) } }
      }
    }
  }

  /// No more handlers wait than the inbox holds questions.
  private var hasVacancy: Bool {
    counts.withLock { $0.active < answerLimit && $0.open - $0.active < inbox.limit }
  }
}
