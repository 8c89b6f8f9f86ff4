public import GrapevineCore
import GrapevineTransport

/// Accepts inbound streams from the program's own server.
extension Node: StreamAcceptor {
  /// Serves a stream that another node's ``StreamDialer`` has opened, until the stream ends.
  ///
  /// The node trusts the stream, so authenticate the client first. End the response when this
  /// returns. It returns immediately when the node is closed.
  ///
  /// - Parameters:
  ///   - stream: The request body to read and the response body to write.
  ///   - source: The client's address, if you know it. Limits on streams are shared fairly between
  ///     hosts.
  /// - Throws: Any error that the stream throws. ``NodeError`` with the code `invalidConfiguration`
  ///   if the node has no ``Configuration/dialer``, `closed`, or `busy` if too many streams are
  ///   queued.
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
}
