import GrapevineCore
import GrapevineTransport

/// Queues the questions on one topic, and limits how many of them the handler answers concurrently.
final class Responder: Sendable {
  /// One of the `answerLimit` slots that limit concurrent handlers.
  ///
  /// A handler gives up its slot while it waits for an outgoing `send` or `ask`.
  final class Slot: Sendable {
    @TaskLocal private static var current: Slot?

    private let responder: Responder
    private let state = Locked((waitCount: 0, hasEnded: false))

    fileprivate init(_ responder: Responder) {
      self.responder = responder
    }

    /// Whether the current task belongs to a handler that hasn't answered yet.
    static var isHeld: Bool { current?.state.withLock { !$0.hasEnded } ?? false }

    /// Releases the task's slot, if it has one, while `body` waits for other handlers.
    static func releasing<Value>(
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
      responder.slotWaiters.wake()
    }
  }

  let inbox: Inbox<IncomingCall>
  private let answerLimit: Int
  /// The number of unfinished handlers, and how many of them aren't waiting for an outgoing call.
  private let counts = Locked((open: 0, active: 0))
  private let slotWaiters = Waiters()

  init(_ inbox: Inbox<IncomingCall>, answerLimit: Int) {
    self.inbox = inbox
    self.answerLimit = answerLimit
  }

  /// Runs `answer` for each question in a separate task, until the inbox ends.
  func serve(_ answer: @escaping @Sendable (IncomingCall) async -> Void) async {
    await withDiscardingTaskGroup { group in
      while true {
        while !hasFreeSlot, !Task.isCancelled { await slotWaiters.wait { hasFreeSlot } }
        guard case .element(let call)? = await inbox.next() else { return }
        counts.withLock { $0 = ($0.open + 1, $0.active + 1) }
        group.addTask { await Slot(self).run { await answer(call) } }
      }
    }
  }

  /// Whether another handler may start.
  ///
  /// Handlers that wait for an outgoing call hold no slot, but their number is limited to the
  /// capacity of the inbox.
  private var hasFreeSlot: Bool {
    counts.withLock { $0.active < answerLimit && $0.open - $0.active < inbox.limit }
  }
}
