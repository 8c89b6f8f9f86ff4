/// The events of a node as an asynchronous sequence, as returned by ``Node/events()``.
///
/// Its queue is bounded by ``Node/Configuration/watcherQueueLimit`` and
/// ``Node/Configuration/watcherQueueByteLimit``. A reader that is too slow gets
/// ``Notice/missed(count:members:)`` with a fresh snapshot.
///
/// The sequence ends when the node is closed or loses its name, and ``endReason`` gives the reason.
/// Events that were already queued are delivered first.
///
/// The iterators of one sequence share its queue, and each notice goes to only one of them. Call
/// ``Node/events()`` once for each reader.
public struct EventStream: AsyncSequence, Sendable {
  /// A snapshot of the members at the start of the sequence; events continue from this snapshot.
  public let members: [Member]
  private let subscription: Subscription
  private let node: String

  init(members: [Member], subscriber: Subscriber, hub: NodeHub, node: String) {
    self.members = members
    self.node = node
    subscription = Subscription(subscriber: subscriber, hub: hub)
  }

  /// Why the sequence has ended; nil while it is still running.
  ///
  /// The code is `nameTaken` if the node lost its name to another process, and otherwise `closed`.
  public var endReason: NodeError? {
    guard let hub = subscription.hub else { return .closed(node) }
    return hub.endReason(node)
  }

  /// Creates an iterator.
  public func makeAsyncIterator() -> Iterator {
    Iterator(subscription: subscription)
  }

  /// An iterator over the notices.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate let subscription: Subscription

    /// The next notice; nil once the sequence has ended or the task is cancelled.
    public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async -> Notice?
    {
      await subscription.subscriber.next()
    }
  }
}

/// Unsubscribes once the sequence and all of its iterators have been released.
private final class Subscription: Sendable {
  let subscriber: Subscriber
  fileprivate weak let hub: NodeHub?

  init(subscriber: Subscriber, hub: NodeHub) {
    self.subscriber = subscriber
    self.hub = hub
  }

  deinit {
    hub?.remove(subscriber)
  }
}
