public import GrapevineCore

extension Node {
  /// An asynchronous sequence of the messages on one topic, as returned by ``Node/messages(_:)``.
  ///
  /// The sequence's queue is bounded by ``Configuration/watcherQueueLimit`` and
  /// ``Configuration/watcherQueueByteLimit``. If the queue is full, the reader gets `.missed` in
  /// place of further broadcasts, and incoming `send` calls fail. The sequence ends when the node
  /// is closed or loses its name, after delivering the messages that are already queued.
  public struct Messages: AsyncSequence, Sendable {
    let listener: Listener
    private let router: MessageRouter
    private let lifetime: Lifetime
    /// Ends the subscription, and drops the queued messages.
    let cancel: @Sendable () -> Void

    init(_ listener: Listener, topic: String, router: MessageRouter) {
      self.listener = listener
      self.router = router
      router.changeReceivers { $0.add(listener, on: topic) }
      router.readers.add(listener, on: topic)
      cancel = {
        router.readers.remove(listener, on: topic)
        router.changeReceivers { $0.remove(listener, on: topic) }
      }
      lifetime = Lifetime(end: cancel)
    }

    /// Creates an iterator; each notice goes to only one of a sequence's iterators.
    public func makeAsyncIterator() -> Iterator {
      let loop = Lifetime { [listener, router] in router.changeReceivers { _ in listener.abandon() }
      }
      return Iterator(messages: self, loop: loop)
    }

    /// An iterator over the notices.
    public struct Iterator: AsyncIteratorProtocol {
      fileprivate let messages: Messages
      /// Tells a leaving node when the program's loop has ended.
      fileprivate let loop: Lifetime

      /// Returns the next notice, or nil once the sequence has ended or the task is cancelled.
      public mutating func next(
        isolation actor: isolated (any Actor)? = #isolation
      ) async -> ClusterMessage.Notice? {
        await messages.next()?.notice
      }
    }

    /// Returns the next notice, with its offer if it came from a `send`.
    func next() async -> (notice: ClusterMessage.Notice, send: SendOffer?)? {
      defer { withExtendedLifetime(lifetime) {} }
      while let item = await router.next(of: listener) {
        switch item {
        case .missed(let count): return (.missed(count: count), nil)
        case .element((let message, let send)):
          if send?.isReadable ?? true { return (.message(message), send) }
        }
      }
      return nil
    }
  }
}
