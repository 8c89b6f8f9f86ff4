package import GrapevineCore

/// A network that takes the place of the kernel's, such as the memory network of tests.
///
/// Each of its sockets has a descriptor that is readable while the socket has something to tell.
package protocol SubstituteNetwork: AnyObject, Sendable {
  /// Binds both sockets of a node; the network chooses an unspecified address or port.
  func bind(_ endpoint: Endpoint) throws(SystemError) -> PortPair
}

/// What a ``DatagramSocket`` uses in place of the kernel.
package protocol SubstituteDatagrams: AnyObject, Sendable {
  func receive(into inbox: DatagramInbox)
  /// Returns how many datagrams were too large for UDP, and were dropped.
  func send(_ outbox: DatagramOutbox) -> Int
}

/// What a ``StreamListener`` uses in place of the kernel.
package protocol SubstituteListener: AnyObject, Sendable {
  func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)?
  /// Begins to connect from the listener's address.
  func connect(to endpoint: Endpoint) throws(SystemError) -> StreamConnection
}

/// What a ``StreamConnection`` uses in place of the kernel.
package protocol SubstituteStream: AnyObject, Sendable {
  var readiness: Readiness { get }
  /// The port of the end that opened the connection.
  var openerPort: UInt16? { get }
  /// Sets what makes the descriptor readable.
  func watch(_ interest: Interest)
  func checkConnected() throws(SystemError)
  func read(into buffer: UnsafeMutableBufferPointer<UInt8>) throws(SystemError)
    -> StreamConnection.ReadOutcome
  /// Returns how many bytes there was room for.
  func write(_ pieces: [UnsafeRawBufferPointer]) throws(SystemError) -> Int
  func finishWriting() throws(SystemError)
  func resetOnClose()
}
