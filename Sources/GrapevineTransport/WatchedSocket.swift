/// A socket that an event loop can watch.
package protocol WatchedSocket: AnyObject {
  /// The socket's descriptor, which stays open for the object's lifetime.
  var rawDescriptor: Int32 { get }
  /// Whether the socket is a listener or a connection.
  ///
  /// The loop polls these sockets separately, so that datagram sockets can't starve them.
  var isStreamSocket: Bool { get }
  /// The in-memory stream that supplies the readiness; nil if epoll's own events apply.
  var substituteStream: (any SubstituteStream)? { get }
}

extension WatchedSocket {
  package var isStreamSocket: Bool { true }
  package var substituteStream: (any SubstituteStream)? { nil }
}

extension DatagramSocket: WatchedSocket {
  package var rawDescriptor: Int32 { descriptor.rawValue }
  package var isStreamSocket: Bool { false }
}

extension StreamListener: WatchedSocket {
  package var rawDescriptor: Int32 { descriptor.rawValue }
}

extension StreamConnection: WatchedSocket {
  package var rawDescriptor: Int32 { descriptor.rawValue }
  package var substituteStream: (any SubstituteStream)? { substitute }
}
