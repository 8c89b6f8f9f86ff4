import GrapevineCore
import GrapevineTransport

/// Collects the unread answers and the failures of a question to several members.
final class PendingCall: Sendable {
  private struct State {
    var waiting: Set<MemberID>
    var span: (any CallSpan)?
    var failures: [ClusterMessage.Failure] = []
    /// Whether the last reader was cancelled, so that queued answers may never be read.
    var isInterrupted = false
  }

  let id: CallID
  /// The recipients, sorted by name.
  let members: [MemberID]
  let answers: Inbox<ClusterMessage>
  private let state: Locked<State>

  init(id: CallID, members: [MemberID], byteLimit: Int, span: (any CallSpan)?) {
    self.id = id
    self.members = members.sorted()
    answers = Inbox(limit: members.count, byteLimit: byteLimit)
    state = Locked(State(waiting: Set(members), span: span))
  }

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
    let item = await OpenQuestion.waiting { await answers.next() }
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

  /// Records a member's outcome, and returns whether all recipients now have an outcome.
  func record(_ outcome: Result<ClusterMessage, ClusterMessage.Failure>) -> Bool {
    state.withLock { state in
      switch outcome {
      case .success(let answer):
        state.waiting.remove(answer.sender)
        if !answers.append(answer, size: answer.payload.count) {
          state.failures.append(ClusterMessage.Failure(answer.sender, .answerDropped))
        }
      case .failure(let failure):
        state.waiting.remove(failure.member)
        state.failures.append(failure)
      }
      if state.waiting.isEmpty { answers.finish() }
      return state.waiting.isEmpty
    }
  }
}
