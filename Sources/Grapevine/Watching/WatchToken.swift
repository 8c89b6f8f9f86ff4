/// A token for removing a watcher or a message handler.
///
/// You needn't keep it: without ``cancel()`` the watcher stays registered for the node's lifetime.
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
  /// A callback that is already running on another thread completes, and one more event that was
  /// already dequeued can follow. A handler's task is cancelled.
  public func cancel() { end() }
}
