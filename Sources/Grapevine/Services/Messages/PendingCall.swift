import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// Collects the unread answers and the failures of a question to several members.
final class PendingCall: Sendable {
  private struct State {
    var members: [MemberID] = []
    var waiting: Set<MemberID> = []
    var span: (any CallSpan)?
    var failures: [ClusterMessage.Failure] = []
    /// Whether the last reader was cancelled, so that queued answers may never be read.
    var isInterrupted = false
  }

  let ticket: Int
  let answers: Inbox<ClusterMessage>
  private let state: Locked<State>

  init(ticket: Int, byteLimit: Int, span: (any CallSpan)?) {
    self.ticket = ticket
    answers = Inbox(limit: .max, byteLimit: byteLimit)
    state = Locked(State(span: span))
  }

  /// The recipients, sorted by name.
  var members: [MemberID] { state.withLock { $0.members }.sorted() }

  var unanswered: [ClusterMessage.Failure] {
    let failures = state.withLock { state in
      let unread = state.isInterrupted ? answers.elements.map(\.sender) : []
      return state.failures
        + (unread + state.waiting).map { ClusterMessage.Failure($0, .cancelled) }
    }
    return failures.sorted { $0.member < $1.member }
  }

  /// Waits for the next answer, or returns nil if the call has ended or the task is cancelled.
  func next() async -> ClusterMessage? {
    HandlerContext.current?.changeCallCount(by: 1)
    let item = await answers.next()
    HandlerContext.current?.changeCallCount(by: -1)
    state.withLock { $0.isInterrupted = item == nil && Task.isCancelled }
    if case .element(let answer)? = item { return answer }
    endSpan()
    return nil
  }

  /// Ends the call's span, unless it has ended.
  func endSpan() {
    let (span, failure) = state.withLock { ($0.span.take(), $0.failures.first) }
    span?.end(failure: failure)
  }

  /// Records a result, and returns whether it was the last.
  func record(_ result: CallResult) -> Bool {
    state.withLock { state in
      switch result {
      case .sent(let members): (state.members, state.waiting) = (members, Set(members))
      case .refused, .notHandled, .cancelled:
        answers.finish()
        return true
      case .answered(let answer):
        state.waiting.remove(answer.sender)
        if !answers.append(answer, size: answer.payload.count) {
          state.failures.append(ClusterMessage.Failure(answer.sender, .answerDropped))
        }
      case .failed(let failure):
        state.waiting.remove(failure.member)
        state.failures.append(failure)
      }
      if state.waiting.isEmpty { answers.finish() }
      return state.waiting.isEmpty
    }
  }
}
