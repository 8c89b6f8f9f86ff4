package import GrapevineTransport

extension Node {
  /// An event loop that several nodes of a process can share.
  ///
  /// One thread serves the sockets and the protocol of all its nodes, and calls watchers and
  /// observers. A second thread takes over the protocol during such a call. Two more call log sinks
  /// and serve status pages. Each node retains its loop, and the loop stops when the last reference
  /// to it is released.
  public final class Loop: Sendable {
    package let eventLoop: EventLoop
    var delivery: DeliveryThread { eventLoop.delivery }
    let logThread: LogThread
    package let sleepers = Sleepers()
    let sleepersID: ClientID
    let resolver: Resolver
    private let statusPageLoop = Locked<EventLoop?>(nil)

    /// Starts a loop.
    ///
    /// - Throws: ``NodeError`` with the code `systemFailure` if the system refuses a thread or a
    ///   descriptor.
    public convenience init() throws(NodeError) {
      try self.init(resolver: Resolver())
    }

    package init(resolver: Resolver) throws(NodeError) {
      self.resolver = resolver
      do {
        eventLoop = try EventLoop()
        logThread = LogThread(fallback: eventLoop.delivery)
        sleepersID = try eventLoop.add(sleepers)
      } catch {
        throw NodeError(error, value: "event loop")
      }
    }

    /// Returns the event loop for the nodes' status pages, starting it on the first call.
    func pageLoop() throws(SystemError) -> EventLoop {
      try statusPageLoop.withLock { (existing) throws(SystemError) in
        let loop = if let existing { existing } else { try EventLoop(name: "grapevine-page") }
        existing = loop
        return loop
      }
    }

    deinit {
      eventLoop.removeSoon(sleepersID)
    }
  }
}
