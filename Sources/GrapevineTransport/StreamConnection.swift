internal import CGrapevineLinux
internal import Glibc
package import GrapevineCore

/// A non-blocking TCP connection with a send queue, or its substitute on an in-memory network.
///
/// Only its event loop's thread may use it.
package final class StreamConnection {
  /// The socket's descriptor; a substitute's descriptor is readable while an event is pending.
  let descriptor: Descriptor
  /// The in-memory implementation; nil for a kernel socket.
  let substitute: (any SubstituteStream)?
  /// The remote address of an outbound connection; nil for an inbound one.
  private let target: Endpoint?
  private var chunks = ChunkQueue()

  /// The result of a read.
  package enum ReadOutcome: Hashable, Sendable {
    /// This many bytes were read into the buffer.
    case bytes(Int)
    /// No data is available yet.
    case wouldBlock
    /// The peer has closed its sending side.
    case ended
  }

  /// Starts connecting; the socket becomes writable once the attempt has succeeded or failed.
  ///
  /// - Parameters:
  ///   - endpoint: The remote address.
  ///   - source: The local address to connect from; its port is ignored. If `source` is
  ///     unspecified or of the other address family, the kernel chooses the local address.
  /// - Throws: An immediate failure, such as a missing route.
  package init(connectingTo endpoint: Endpoint, from source: Endpoint? = nil) throws(SystemError) {
    descriptor = try System.socket(isIPv6: endpoint.isIPv6, type: System.streamType)
    substitute = nil
    target = endpoint
    Self.disableNagle(descriptor)
    if let source, !source.isUnspecified, source.isIPv6 == endpoint.isIPv6 {
      // Defers the choice of port to `connect`, so that different destinations can share a port.
      try? System.setOption(
        descriptor,
        CInt(IPPROTO_IP),
        Self.bindAddressWithoutPort,
        to: 1
      )
      try System.bind(descriptor, to: source.with(port: 0))
    }
    do {
      _ = try System.connect(descriptor, SocketAddress(endpoint, isIPv6: endpoint.isIPv6))
    } catch {
      throw error.withOperation("connect \(endpoint)")
    }
  }

  /// Takes ownership of an accepted connection.
  init(_ accepted: consuming Descriptor) {
    descriptor = accepted
    substitute = nil
    target = nil
    Self.disableNagle(descriptor)
  }

  package init(
    _ substitute: any SubstituteStream,
    _ descriptor: consuming Descriptor,
    target: Endpoint? = nil
  ) {
    self.substitute = substitute
    self.descriptor = descriptor
    self.target = target
  }

  /// `IP_BIND_ADDRESS_NO_PORT`, which the Glibc module lacks.
  private static let bindAddressWithoutPort: CInt = 24

  /// Disables Nagle's algorithm.
  ///
  /// Frames are written whole, so the algorithm would only delay each frame's last segment.
  private static func disableNagle(_ descriptor: borrowing Descriptor) {
    try? System.setOption(descriptor, CInt(IPPROTO_TCP), TCP_NODELAY, to: 1)
  }
}

extension StreamConnection {
  /// The number of queued bytes that have not been written to the socket.
  package var queuedByteCount: Int { chunks.byteCount }

  /// The number of chunks that have not been completely written.
  package var queuedChunkCount: Int { chunks.chunkCount }

  /// Limits the kernel's send buffer, and makes the kernel abort the connection if the peer stalls.
  ///
  /// - Parameters:
  ///   - size: The approximate size of the send buffer in bytes.
  ///   - stallLimit: How long data may remain unsent or unacknowledged.
  package func limitSending(bufferSize size: Int, stallLimit: Duration) {
    guard substitute == nil else { return }
    try? System.setOption(descriptor, SOL_SOCKET, SO_SNDBUF, to: CInt(clamping: size))
    let milliseconds = CInt(clamping: stallLimit.wholeNanoseconds / 1_000_000)
    try? System.setOption(descriptor, CInt(IPPROTO_TCP), Self.userTimeout, to: milliseconds)
  }

  /// `TCP_USER_TIMEOUT`, which the Glibc module lacks.
  private static let userTimeout: CInt = 18

  /// The local address at which the peer can reach this machine, with port 0.
  ///
  /// If the kernel connected from a temporary IPv6 address, this is the stable address instead. The
  /// value is nil on an in-memory network or after the connection has closed.
  package var localAddress: Endpoint? {
    guard substitute == nil else { return nil }
    if let target, let source = Route.source(towards: target) { return source }
    return try? System.boundEndpoint(of: descriptor).with(port: 0)
  }

  /// The local port of an outbound connection; nil after the connection has closed.
  package var localPort: UInt16? {
    if let substitute { return substitute.openerPort }
    return try? System.boundEndpoint(of: descriptor).port
  }

  /// Throws if the connection attempt failed; call this after the socket has become writable.
  package func checkConnected() throws(SystemError) {
    if let substitute { return try substitute.checkConnected() }
    let code = try System.option(descriptor, SOL_SOCKET, SO_ERROR)
    guard code == 0 else { throw SystemError(code: code, operation: "connect") }
  }

  /// Adds bytes to the queue without copying them.
  package func enqueue(_ bytes: [UInt8]) {
    chunks.append(bytes)
  }

  /// Discards all queued bytes.
  package func discardQueue() {
    chunks = ChunkQueue()
  }

  /// Writes queued chunks until the socket is full; returns the number of bytes written.
  package func flush() throws(SystemError) -> Int {
    var total = 0
    while chunks.byteCount > 0 {
      let (written, offered) = try chunks.withIOVectors { vectors, size throws(SystemError) in
        if let substitute {
          let bytes = vectors.map { UnsafeRawBufferPointer(start: $0.iov_base, count: $0.iov_len) }
          return (try substitute.write(bytes), size)
        }
        return (try System.send(descriptor, vectors) ?? 0, size)
      }
      chunks.removeFirst(written)
      total += written
      // A short write means that the socket buffer is full.
      guard written == offered else { break }
    }
    return total
  }

  /// Reads the available bytes, up to the size of `buffer`.
  package func read(
    into buffer: UnsafeMutableBufferPointer<UInt8>
  ) throws(SystemError) -> ReadOutcome {
    if let substitute { return try substitute.read(into: buffer) }
    guard let count = try System.receive(descriptor, into: UnsafeMutableRawBufferPointer(buffer))
    else { return .wouldBlock }
    return count == 0 ? .ended : .bytes(count)
  }

  /// Configures the socket to discard unsent data on close, and to send a reset instead of a FIN.
  package func resetOnClose() {
    if let substitute {
      substitute.resetOnClose()
    } else {
      try? System.resetOnClose(descriptor)
    }
  }

  /// Closes the sending side; the connection can still be read.
  package func shutdownSending() throws(SystemError) {
    if let substitute { return try substitute.finishWriting() }
    try System.shutdownSending(descriptor)
  }
}
