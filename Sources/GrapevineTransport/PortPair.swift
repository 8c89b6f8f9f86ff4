internal import Glibc
package import GrapevineCore

/// A node's UDP socket and TCP listener, bound to the same address and port.
package struct PortPair: Sendable {
  /// The UDP socket; nil in TCP-only mode.
  package let datagrams: DatagramSocket?
  package let listener: StreamListener

  /// The maximum number of ephemeral ports to try in search of one that is free for UDP and TCP.
  private static let attemptLimit = 32

  /// Binds both sockets; with port 0 the system chooses the port.
  ///
  /// - Throws: The last attempt's error, whose description includes the address.
  package init(bind endpoint: Endpoint) throws(SystemError) {
    var attempt = 1
    while true {
      let datagrams = try DatagramSocket(bind: endpoint)
      do {
        listener = try StreamListener(bind: datagrams.boundEndpoint)
        self.datagrams = datagrams
        return
      } catch {
        guard endpoint.port == 0, error.code == EADDRINUSE, attempt < Self.attemptLimit else {
          throw error
        }
        attempt += 1
      }
    }
  }

  /// Binds only the TCP socket; with port 0 the system chooses the port.
  package init(bindingStreamsOnly endpoint: Endpoint) throws(SystemError) {
    datagrams = nil
    listener = try StreamListener(bind: endpoint)
  }

  /// Wraps an existing listener, without a UDP socket.
  package init(listener: StreamListener) {
    datagrams = nil
    self.listener = listener
  }

  /// Takes ownership of an already bound TCP socket.
  package init(listener: CInt) throws(SystemError) {
    datagrams = nil
    self.listener = try StreamListener(adopting: listener)
  }

  /// Takes ownership of two sockets that are already bound to the same address and port.
  ///
  /// On failure, each descriptor that is a socket of the expected type is closed. Any other
  /// descriptor is left open.
  ///
  /// - Throws: An error that names the descriptor.
  package init(datagrams: CInt, listener: CInt) throws(SystemError) {
    let adopted: DatagramSocket
    do {
      adopted = try DatagramSocket(adopting: datagrams)
    } catch {
      _ = try? StreamListener(adopting: listener)
      throw error
    }
    self.datagrams = adopted
    self.listener = try StreamListener(adopting: listener)
    guard adopted.boundEndpoint == self.listener.boundEndpoint else {
      throw SystemError(
        code: EINVAL,
        operation: "use two sockets on \(adopted.boundEndpoint) and "
          + "\(self.listener.boundEndpoint), which are to be one address and port"
      )
    }
  }

  /// Wraps existing sockets, which must have the same address and port.
  package init(datagrams: DatagramSocket?, listener: StreamListener) {
    precondition(datagrams.map { $0.boundEndpoint == listener.boundEndpoint } ?? true)
    self.datagrams = datagrams
    self.listener = listener
  }

  /// The address that the sockets are bound to.
  package var endpoint: Endpoint { listener.boundEndpoint }

  /// Starts a connection to `target` from the listener's address, on the listener's network.
  ///
  /// - Throws: An immediate failure, such as a missing route.
  package func connect(to target: Endpoint) throws(SystemError) -> StreamConnection {
    if let substitute = listener.substitute { return try substitute.connect(to: target) }
    return try StreamConnection(connectingTo: target, from: endpoint)
  }
}
