import GrapevineCore
import GrapevineTransport

/// A send or an ask of this node: the answers that are not read yet, and who has given none.
final class PendingCall: Sendable {
  let id: CallID
  /// Who was called, sorted by name.
  let members: [MemberID]
  let answers: Inbox<ClusterMessage>
  private let state: Locked<(waiting: Set<MemberID>, failures: [ClusterMessage.Failure])>

  init(id: CallID, members: [MemberID], byteLimit: Int) {
    self.id = id
    self.members = members.sorted()
    answers = Inbox(limit: members.count, byteLimit: byteLimit)
    state = Locked((Set(members), []))
  }

  var unanswered: [ClusterMessage.Failure] {
    state.withLock { $0.failures + $0.waiting.map { ClusterMessage.Failure($0, .cancelled) } }
      .sorted { $0.member < $1.member }
  }

  /// Takes a member's outcome; says whether it was the last.
  func take(_ outcome: Result<ClusterMessage, ClusterMessage.Failure>) -> Bool {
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
