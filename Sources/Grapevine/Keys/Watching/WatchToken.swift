/// A token for removing a watcher or a message handler.
///
/// You don't need to keep the token. Unless you call ``cancel()``, the watcher stays registered for
/// the node's lifetime.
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
  /// A callback that is already running on another thread runs to completion. The watcher may also
  /// get one more event, if that event was already dequeued.
  ///
  /// For a message handler, this method cancels the handler's task.
  public func cancel() { end() }
}
