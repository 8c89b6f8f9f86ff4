#if GRPC
  import GRPCCore
  public import GRPCNIOTransportHTTP2Posix
  public import Grapevine

  /// Opens a node's streams as gRPC calls to the ``GossipService`` of other nodes.
  ///
  /// Each stream has its own connection, so a large transfer or a stalled peer delays no other
  /// stream. After a failure, the node waits up to five seconds before it dials the same address
  /// again.
  public struct GRPCDialer: StreamDialer {
    /// The HTTP/2 flow-control window: how many unread bytes a server may send.
    private static let windowSize = 1 << 20

    private let security: HTTP2ClientTransport.Posix.TransportSecurity
    private let configuration: HTTP2ClientTransport.Posix.Config

    /// Creates a dialer.
    ///
    /// - Parameters:
    ///   - security: Your client's TLS settings. The certificate and key files are reread for each
    ///     new connection.
    ///   - serverName: The name that the other nodes' certificates must have. If nil, a certificate
    ///     must match the IP address that is dialed.
    ///   - configure: Changes the settings of gRPC's client transport.
    public init(
      security: HTTP2ClientTransport.Posix.TransportSecurity,
      serverName: String? = nil,
      configure: (inout HTTP2ClientTransport.Posix.Config) -> Void = { _ in }
    ) {
      self.security = security
      configuration = .defaults {
        $0.http2.authority = serverName
        $0.http2.targetWindowSize = Self.windowSize
        // The node already batches its writes.
        $0.connection.flushCoalescing = nil
        configure(&$0)
      }
    }

    /// Connects to `address`, and carries the stream in one call.
    public func dial(_ address: Grapevine.Endpoint, carrying stream: ByteStream) async throws {
      let (host, port) = (address.address, Int(address.port))
      let target: any ResolvableTarget =
        address.isIPv6 ? .ipv6(address: host, port: port) : .ipv4(address: host, port: port)
      do {
        let client = GRPCClient(
          transport: try HTTP2ClientTransport.Posix(
            target: target,
            transportSecurity: security,
            config: configuration
          )
        )
        try await withThrowingTaskGroup { group in
          group.addTask { try await client.runConnections() }
          defer { group.cancelAll() }
          try await Self.call(client, carrying: stream)
        }
      } catch {
        throw DialError(error)
      }
    }

    private static func call(
      _ client: GRPCClient<HTTP2ClientTransport.Posix>,
      carrying stream: ByteStream
    ) async throws {
      let request = StreamingClientRequest<[UInt8]> { writer in
        // Ignore write errors. A write fails once the server has ended the call, but the server's
        // last bytes must still be read.
        do { for try await bytes in stream { try await writer.write(bytes) } } catch {}
      }
      try await client.bidirectionalStreaming(
        request: request,
        descriptor: .gossip,
        serializer: ChunkCoder(),
        deserializer: ChunkCoder(),
        options: .defaults
      ) { response in
        for try await bytes in response.messages { try await stream.write(bytes) }
      }
    }
  }

  /// The innermost cause of a failed call, which gRPC wraps in several errors of its own.
  private struct DialError: Error, CustomStringConvertible {
    let description: String

    init(_ error: any Error) {
      if let cause = (error as? RPCError)?.cause ?? (error as? RuntimeError)?.cause {
        self.init(cause)
      } else if (error as? RPCError)?.code == .unimplemented {
        self.init(description: "the server has no GossipService")
      } else {
        self.init(description: (error as? RPCError)?.message ?? "\(error)")
      }
    }

    private init(description: String) {
      self.description = description
    }
  }
#endif
