public import GrapevineCore
import GrapevineTransport

/// Accepts inbound streams from the program's own server.
extension Node: StreamAcceptor {
  /// Serves a stream that another node's ``StreamDialer`` has opened, until the stream ends.
  ///
  /// The node trusts the stream, so authenticate the client first. End the response when this
  /// method returns. A call in progress returns as soon as the node is closed.
  ///
  /// - Parameters:
  ///   - stream: The request body to read and the response body to write.
  ///   - source: The client's address, if you know it. The node uses it to divide its stream limits
  ///     fairly among client hosts.
  /// - Throws: Any error that the stream throws. Also ``NodeError`` with one of these codes:
  ///   - `invalidConfiguration` if the node has no ``Configuration/dialer``.
  ///   - `busy` if too many streams are queued.
  ///   - `closed` if the node was already closed.
  public func accept(_ stream: ByteStream, from source: Endpoint? = nil) async throws {
    guard let backlog else {
      let rule = "a StreamDialer, if the node is to accept streams from your server"
      throw NodeError(InvalidConfiguration(name: "dialer", value: "nil", rule: rule))
    }
    let source = source ?? Endpoint(ipv4: 0, port: 0)
    let bridge = StreamBridge(nodeIs: .acceptor, addresses: (source, backlog.endpoint))
    guard backlog.push(bridge.pipe) else {
      guard !hub.isClosed else { throw NodeError.closed(name) }
      throw NodeError(.busy, value: name, reason: "too many streams wait for “\(name)”")
    }
    try await bridge.accept(stream)
  }

  /// Returns the dialer's executor, if it has one, on which the caller must then run the server.
  ///
  /// A busy task pool no longer counts as a pause of such a node.
  package func adoptExecutorForServer() -> (any TaskExecutor)? {
    runtime.driver.table.withLock { $0.stallWatch }?.watchDialerExecutor()
  }
}
