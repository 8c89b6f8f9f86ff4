public import GrapevineCore

/// Opens a node's streams with the program's own client, such as one for gRPC or HTTP/2.
///
/// Set ``Node/Configuration/dialer``, and pass the streams that your server gets to
/// ``Node/accept(_:from:)``. `checkTransport` in `GrapevineTesting` tests both halves.
public protocol StreamDialer: Sendable {
  /// Opens a stream to the server at `address`, and carries bytes both ways until it ends.
  ///
  /// Send the bytes that you read from `stream` at once, and end your side when it ends. Write the
  /// server's bytes to `stream`, and return when the server has ended its side. The node cancels
  /// the task when it no longer needs the stream.
  ///
  /// The node has timeouts and retries of its own, so don't add any.
  ///
  /// - Throws: Why the stream failed. The node logs the error if the server has sent nothing.
  func dial(_ address: Endpoint, carrying stream: ByteStream) async throws
}

/// Takes the streams that arrive at the program's own server; ``Node`` is one.
public protocol StreamAcceptor: Sendable {
  /// Reads and writes `stream` until it is over; end the response when this returns.
  ///
  /// - Parameters:
  ///   - stream: The request's bytes, and a way to write the response's.
  ///   - source: The client's address, if you know it. Limits on streams are shared fairly between
  ///     hosts.
  /// - Throws: What the stream throws, or why it is refused.
  func accept(_ stream: ByteStream, from source: Endpoint?) async throws
}
