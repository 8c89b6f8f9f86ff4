public import GrapevineCore

extension Node {
  /// The answers to a question, in the order in which they arrive.
  ///
  /// The sequence ends when every member that was asked has answered or failed, at the latest when
  /// the timeout expires. ``unanswered`` then lists the members that didn't answer. You can stop
  /// reading at any time.
  public struct Answers: AsyncSequence, Sendable {
    private let call: PendingCall
    private let lifetime: Lifetime

    init(_ call: PendingCall, router: MessageRouter) {
      self.call = call
      lifetime = Lifetime {
        router.cancel(call)
        call.endSpan()
      }
    }

    /// The members that were asked, sorted by name.
    public var asked: [MemberID] { call.members }

    /// The members that haven't answered, each with the reason, sorted by name.
    ///
    /// Before the sequence has ended, members that may still answer have the reason `cancelled`. If
    /// the reading task was cancelled, members with unread answers have that reason too.
    public var unanswered: [ClusterMessage.Failure] { call.unanswered }

    /// Creates an iterator; each answer goes to only one of a sequence's iterators.
    public func makeAsyncIterator() -> Iterator { Iterator(answers: self) }

    /// An iterator over the answers.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let answers: Answers

      /// Returns the next answer, or nil once the sequence has ended or the task is cancelled.
      public mutating func next(
        isolation actor: isolated (any Actor)? = #isolation
      ) async -> ClusterMessage? {
        defer { withExtendedLifetime(answers.lifetime) {} }
        return await answers.call.next()
      }
    }
  }
}
