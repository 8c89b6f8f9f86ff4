#if GRPC
  public import GRPCCore
  public import GRPCNIOTransportHTTP2Posix
  public import Grapevine
  import GrapevineTransport
  public import X509

  /// Opens a node's streams as gRPC calls to the ``GossipService`` of other nodes.
  ///
  /// The streams to an address share one connection, which closes ten seconds after the last of
  /// them. They run on a thread of their own, and not on Swift's task pool.
  public struct GRPCDialer: StreamDialer {
    /// The HTTP/2 flow-control window: how many bytes a server may send ahead of another stream's.
    private static let windowSize: Int = 256 << 10
    /// The most bytes in one message, so that a server's limit on requests can be as low as 8 KiB.
    private static let chunkSize: Int = 8_000

    var settings: SharedConnection.Settings
    private let connections: Locked<[Grapevine.Endpoint: SharedConnection]> = Locked([:])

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
      self.init(security: security, serverName: serverName, admits: nil, configure: configure)
    }

    /// Creates a dialer that checks servers, or adds tokens to its calls.
    ///
    /// - Parameters:
    ///   - security: Your client's TLS settings.
    ///   - serverName: The name that the other nodes' certificates must have.
    ///   - interceptors: They run at the start of each stream, and must not block their thread.
    ///   - admits: Returns whether the node may send to the server with this TLS-verified
    ///     certificate. It runs once for each connection, and must not block.
    ///   - configure: Changes the settings of gRPC's client transport.
    @_disfavoredOverload
    public init(
      security: HTTP2ClientTransport.Posix.TransportSecurity,
      serverName: String? = nil,
      interceptors: [any ClientInterceptor] = [],
      admits: (@Sendable (Certificate) -> Bool)? = nil,
      configure: (inout HTTP2ClientTransport.Posix.Config) -> Void = { _ in }
    ) {
      let configuration = HTTP2ClientTransport.Posix.Config.defaults {
        $0.http2.authority = serverName
        $0.http2.targetWindowSize = Self.windowSize
        // The node already batches its writes.
        $0.connection.flushCoalescing = nil
        configure(&$0)
      }
      settings = SharedConnection.Settings(
        security: security,
        configuration: configuration,
        check: ServerCheck(name: serverName, admits: admits),
        interceptors: interceptors
      )
    }

    /// Carries the stream in one call, and connects to `address` first if necessary.
    public func dial(_ address: Grapevine.Endpoint, carrying stream: ByteStream) async throws {
      try await dial(address, carrying: stream) { _ in }
    }

    package func dial(
      _ address: Grapevine.Endpoint,
      carrying stream: ByteStream,
      report: @escaping @Sendable (DialEvent) -> Void
    ) async throws {
      do {
        while try await !Self.carry(stream, in: beginCall(to: address), report) {}
      } catch {
        let error = DialError(error)
        if error.isRefusal { report(.refused) }
        throw error
      }
    }

    private func beginCall(to address: Grapevine.Endpoint) throws -> SharedConnection.Call {
      try connections.withLock { open in
        while true {
          if let call = open[address]?.beginCall() { return call }
          open[address] = try SharedConnection(to: address, settings) { [connections] closed in
            connections.withLock { if $0[address] === closed { $0[address] = nil } }
          }
        }
      }
    }

    /// Makes the call; returns false if the stream is untouched, and needs a new connection.
    private static func carry(
      _ stream: ByteStream,
      in call: SharedConnection.Call,
      _ report: @escaping @Sendable (DialEvent) -> Void
    ) async throws
      -> Bool
    {
      defer { call.connection.end(call) }
      let (hasStarted, hasAnswer) = (Locked(false), Locked(false))
      let request = StreamingClientRequest<[UInt8]> { writer in
        hasStarted.withLock { $0 = true }
        call.connection.markReady()
        report(.opened(localPort: call.connection.exitWatch.localPort))
        // A write fails once the server has ended the call, but its last bytes must still be read.
        try? await copy(stream, to: writer)
      }
      do {
        try await withTaskCancellationHandler {
          try await call.client.bidirectionalStreaming(
            request: request,
            descriptor: .gossip,
            serializer: ChunkCoder(),
            deserializer: ChunkCoder(),
            options: .defaults
          ) { response in
            for try await bytes in response.messages {
              hasAnswer.withLock { $0 = true }
              try await stream.write(bytes)
            }
          }
        } onCancel: {
          // A call to a peer that doesn't read may end only when its connection closes.
          call.connection.end(call)
        }
        return true
      } catch {
        if hasAnswer.withLock({ $0 }), call.connection.exitWatch.hasExited { report(.peerExited) }
        guard !Task.isCancelled, !hasAnswer.withLock({ $0 }) else { throw error }
        // The server may have refused the certificate, and only a new connection shows a new one.
        call.connection.retire()
        guard call.isReusing, !hasStarted.withLock({ $0 }) else { throw error }
        return false
      }
    }

    private static func copy(_ stream: ByteStream, to writer: RPCWriter<[UInt8]>) async throws {
      for try await bytes in stream {
        let starts = stride(from: 0, to: bytes.count, by: chunkSize)
        try await writer.write(contentsOf: starts.map { Array(bytes[$0...].prefix(chunkSize)) })
      }
    }
  }

  extension GRPCDialer: BuiltInDialer {
    package var executor: any TaskExecutor { TransportThread.shared }
  }
#endif
