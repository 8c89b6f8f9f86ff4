public import GrapevineCore

/// Opens a node's streams with the program's own client, such as one for gRPC or HTTP/2.
///
/// Set ``Node/Configuration/dialer``, and pass the streams that your server gets to
/// ``Node/accept(_:from:)``. `checkTransport` in `GrapevineTesting` tests both the client side and
/// the server side.
public protocol StreamDialer: Sendable {
  /// Opens a stream to the server at `address`, and carries bytes both ways until it ends.
  ///
  /// Forward the bytes that you read from `stream` immediately, and close your side when `stream`
  /// ends. Write the server's bytes to `stream`, and return when the server has closed its side.
  /// The node cancels the task when it no longer needs the stream.
  ///
  /// The node has timeouts and retries of its own, so don't add any.
  ///
  /// - Throws: An error that says why the stream failed. The node logs the error if the server has
  ///   sent nothing.
  func dial(_ address: Endpoint, carrying stream: ByteStream) async throws
}

/// A dialer whose tasks run outside of Swift's task pool, and which sees its TCP connections.
package protocol BuiltInDialer: StreamDialer {
  var executor: any TaskExecutor { get }

  /// Like ``StreamDialer/dial(_:carrying:)``, but reports events before it returns.
  func dial(
    _ address: Endpoint,
    carrying stream: ByteStream,
    report: @escaping @Sendable (DialEvent) -> Void
  ) async throws
}

/// What has happened to the TCP connection under a stream; fast detection depends on it.
package enum DialEvent: Sendable {
  /// The stream is open; the port is 0 if the dialer would be unable to report `peerExited`.
  case opened(localPort: UInt16)
  case refused
  /// The peer's kernel has closed the connection in order, and its program has said nothing.
  case peerExited
}

/// Accepts the streams that arrive at the program's own server; ``Node`` conforms.
public protocol StreamAcceptor: Sendable {
  /// Serves `stream` until it ends; finish the response when this returns.
  ///
  /// - Parameters:
  ///   - stream: The request body to read and the response body to write.
  ///   - source: The client's address, if you know it. The node uses it to divide its stream limits
  ///     fairly among client hosts.
  /// - Throws: Any error that the stream throws, or the reason for refusing the stream.
  func accept(_ stream: ByteStream, from source: Endpoint?) async throws
}
