/// A token with which you can remove a watcher, or a handler of messages.
///
/// You needn't keep it: without ``cancel()`` the watcher stays for as long as the node.
public struct WatchToken: Sendable {
  private let end: @Sendable () -> Void

  init(end: @escaping @Sendable () -> Void) {
    self.end = end
  }

  init(subscriber: Subscriber, hub: NodeHub) {
    self.init { [weak subscriber, weak hub] in
      guard let subscriber else { return }
      subscriber.queue.discard()
      hub?.remove(subscriber)
    }
  }

  /// Removes the watcher and drops its queued events; further calls do nothing.
  ///
  /// A call of the watcher that has already begun on another thread runs to its end, and one more
  /// event that was already taken from the queue can follow. A handler's task is cancelled.
  public func cancel() { end() }
}
