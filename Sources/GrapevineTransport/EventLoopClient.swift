/// Identifies a client within one event loop; IDs are never reused.
package struct ClientID: Hashable, Sendable {
  package let rawValue: Int

  package init(rawValue: Int) {
    self.rawValue = rawValue
  }
}

/// An object that receives an event loop's callbacks for its sockets and its deadline.
///
/// The loop retains the client until it is removed, and runs callbacks one at a time on its own
/// thread. A callback must not block and must do a bounded amount of work; any remaining work waits
/// for the next iteration.
package protocol EventLoopClient: AnyObject, Sendable {
  /// Called first, so that the client can register its sockets.
  ///
  /// If this method throws, the client is not added.
  func attach(to context: EventLoop.Context, as id: ClientID) throws(SystemError)
  /// Called when the socket that was registered as `source` is ready.
  func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context)
  /// Called when the client's deadline has expired; the deadline is already cleared.
  func deadlineReached(in context: EventLoop.Context)
  /// Called in response to `EventLoop.poke`.
  func poked(in context: EventLoop.Context)
  /// Called last, when the client is removed; the client must deregister all its sockets.
  func detach(from context: EventLoop.Context)
}
