/// Identifies a stream in the actions and events that pass between the engine and its driver.
package struct StreamID: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: StreamID, second: StreamID) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// A stream operation that the engine requests; the driver must perform the operations in order.
package enum StreamAction: Sendable, Hashable {
  /// Connect; then call `streamOpened`, or `streamClosed` with the reason.
  case open(StreamID, Endpoint)
  /// Queue the bytes; call `streamWrote` as the socket accepts them.
  case send(StreamID, [UInt8])
  /// Flush the queue, then close the connection; report no further events for it.
  case finish(StreamID)
  /// Discard the queue and reset the connection immediately; report no further events for it.
  case abort(StreamID)
  /// Keep the connection open indefinitely; close it as `exhausted` if file descriptors run low.
  case keepOpen(StreamID)
}

/// The reason a stream closed, if the engine did not close it itself.
package enum StreamClosure: Sendable, Hashable {
  /// The peer closed the connection gracefully.
  case ended
  /// No process listens at the address.
  case refused
  /// There is no route to the address.
  case unreachable
  /// The operating system timed out.
  case timedOut
  /// The peer or the operating system reset the connection.
  case reset
  /// The system is out of file descriptors or memory.
  case exhausted
}
