internal import Glibc
package import GrapevineCore

/// A non-blocking TCP listening socket, or its substitute on an in-memory network.
package final class StreamListener: Sendable {
  /// The socket's descriptor; a substitute's descriptor is readable while connections are pending.
  let descriptor: Descriptor
  /// The in-memory implementation; nil for a kernel socket.
  let substitute: (any SubstituteListener)?
  /// The address that the socket is bound to; the port is never zero.
  package let boundEndpoint: Endpoint

  /// The length of the accept queue, which is large because a whole cluster may connect together.
  private static let backlog: CInt = 1_024

  /// Binds and listens; port 0 selects any free port.
  package init(bind endpoint: Endpoint) throws(SystemError) {
    let descriptor = try System.socket(for: endpoint, type: System.streamType)
    // Connections of a previous process may still be in `TIME_WAIT` on this port.
    try System.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1)
    try System.bind(descriptor, to: endpoint)
    do {
      try System.listen(descriptor, backlog: Self.backlog)
    } catch {
      throw error.withOperation("listen \(endpoint)")
    }
    boundEndpoint = try System.boundEndpoint(of: descriptor)
    substitute = nil
    self.descriptor = descriptor
  }

  package init(
    _ substitute: any SubstituteListener,
    _ descriptor: consuming Descriptor,
    boundTo endpoint: Endpoint
  ) {
    self.substitute = substitute
    self.descriptor = descriptor
    boundEndpoint = endpoint
  }

  /// Takes ownership of an already bound socket, and closes it if it is unusable.
  package init(adopting raw: CInt) throws(SystemError) {
    let descriptor = try System.adopt(raw, type: System.streamType)
    // Without this, the accepted connections would keep `reopened()` from listening again.
    try System.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1)
    if try System.option(descriptor, SOL_SOCKET, SO_ACCEPTCONN) == 0 {
      try System.listen(descriptor, backlog: Self.backlog)
    }
    boundEndpoint = try System.boundEndpoint(of: descriptor)
    substitute = nil
    self.descriptor = descriptor
  }

  /// Whether the socket is still listening on its address, and has not been shut down.
  package var isUsable: Bool {
    guard substitute == nil else { return true }
    return (try? System.option(descriptor, SOL_SOCKET, SO_ACCEPTCONN)) == 1
      && (try? System.boundEndpoint(of: descriptor)) == boundEndpoint
  }

  /// Listens on the same address again after the socket was shut down externally.
  ///
  /// The socket is reused if possible, for two reasons: another process such as systemd may share
  /// the socket, and this process may lack permission to bind the port.
  package func reopened() throws(SystemError) -> StreamListener {
    // Clear the shutdown state that `ss -K` leaves behind, or accepted connections would inherit
    // it.
    try System.disconnect(descriptor)
    try System.listen(descriptor, backlog: Self.backlog)
    guard try System.boundEndpoint(of: descriptor) != boundEndpoint else { return self }
    // The shutdown released the ephemeral port, so bind it again.
    return try StreamListener(bind: boundEndpoint)
  }

  /// Accepts the next connection; returns nil if none is pending.
  ///
  /// - Throws: A system error. If `isExhaustion` is true, the error affects the whole process and
  ///   the connection stays pending, so the caller must back off. Any other error affects only one
  ///   connection.
  package func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    if let substitute { return try substitute.accept() }
    var source = SocketAddress()
    guard let accepted = try System.accept(descriptor, source: &source) else { return nil }
    // If the peer has already disconnected, its address may be missing.
    return (StreamConnection(accepted), source.endpoint ?? Endpoint(ipv4: 0, port: 0))
  }
}
