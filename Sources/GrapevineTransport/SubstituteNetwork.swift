package import GrapevineCore

/// A replacement for the kernel's network, such as the in-memory network for tests.
///
/// Each socket on such a network has a descriptor that is readable while the socket has a pending
/// event.
package protocol SubstituteNetwork: AnyObject, Sendable {
  /// Binds both sockets of a node; the network fills in an unspecified address or port.
  func bind(_ endpoint: Endpoint) throws(SystemError) -> PortPair
}

/// The implementation of a ``DatagramSocket`` on a substitute network.
package protocol SubstituteDatagrams: AnyObject, Sendable {
  func receive(into inbox: DatagramInbox)
  /// Sends the datagrams; returns how many were dropped as too large for UDP.
  func send(_ outbox: DatagramOutbox) -> Int
}

/// The implementation of a ``StreamListener`` on a substitute network.
package protocol SubstituteListener: AnyObject, Sendable {
  func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)?
  /// Starts a connection from the listener's address.
  func connect(to endpoint: Endpoint) throws(SystemError) -> StreamConnection
}

/// The implementation of a ``StreamConnection`` on a substitute network.
package protocol SubstituteStream: AnyObject, Sendable {
  var readiness: Readiness { get }
  /// The port of the end that opened the connection.
  var openerPort: UInt16? { get }
  /// Whether an orderly end of an idle stream shows that the peer's process has ended, as in TCP.
  var endMeansExit: Bool { get }
  /// Sets the events that make the descriptor readable.
  func watch(_ interest: Interest)
  func checkConnected() throws(SystemError)
  func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(SystemError)
    -> StreamConnection.ReadOutcome
  /// Writes as many bytes as fit, and returns their number.
  func write(_ pieces: [UnsafeRawBufferPointer]) throws(SystemError) -> Int
  func finishWriting() throws(SystemError)
  func resetOnClose()
}
