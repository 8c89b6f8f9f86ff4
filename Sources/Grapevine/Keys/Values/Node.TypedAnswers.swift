public import GrapevineCore
import GrapevineTransport

extension Node {
  /// The answers to a ``ClusterQuestion``, in the order in which they arrive.
  ///
  /// The sequence ends when every member that was asked has answered or failed, or when the timeout
  /// expires. ``unanswered`` then lists the members that didn't answer. You can stop reading at any
  /// time.
  public struct TypedAnswers<Value: Sendable>: AsyncSequence, Sendable {
    private let answers: Answers
    private let decoder: ReportingDecoder<Value>
    private let invalid = Locked<[ClusterMessage.Failure]>([])

    init(_ answers: Answers, decoder: ReportingDecoder<Value>) {
      self.answers = answers
      self.decoder = decoder
    }

    /// The members that were asked, sorted by name.
    public var asked: [MemberID] { answers.asked }

    /// The members whose answer was missing or didn't decode, each with the reason; sorted by name.
    public var unanswered: [ClusterMessage.Failure] {
      (answers.unanswered + invalid.withLock { $0 }).sorted { $0.member < $1.member }
    }

    /// Creates an iterator; if there are several iterators, each answer goes to only one of them.
    public func makeAsyncIterator() -> Iterator {
      Iterator(answers: self, messages: answers.makeAsyncIterator())
    }

    /// An iterator over the answers.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let answers: TypedAnswers
      fileprivate var messages: Answers.Iterator

      /// The next answer; nil once the sequence has ended or the task is cancelled.
      public mutating func next(
        isolation actor: isolated (any Actor)? = #isolation
      ) async -> (sender: MemberID, value: Value)? {
        while let message = await messages.next(isolation: actor) {
          do {
            return (message.sender, try answers.decoder.decode(message))
          } catch {
            answers.invalid.withLock { $0.append(.invalidAnswer(of: message.sender, error)) }
          }
        }
        return nil
      }
    }
  }
}

extension ClusterMessage.Failure {
  static func invalidAnswer(of member: MemberID, _ error: any Error) -> Self {
    Self(member, .invalidAnswer, detail: String("\(error)".prefix(512)))
  }
}
