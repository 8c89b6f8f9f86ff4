#if GRPC
  public import GRPCCore
  import GRPCNIOTransportHTTP2Posix
  public import Grapevine
  public import X509

  /// The gRPC service that accepts a node's streams.
  ///
  /// Register it on your server, next to your own services.
  ///
  /// Any client that can call this service can join the cluster and read the cluster's state.
  /// Require client certificates on the server.
  public struct GossipService: RegistrableRPCService {
    private let acceptor: any StreamAcceptor
    private var clientName: String?
    private let admits: (@Sendable (Certificate) -> Bool)?

    /// Creates the service of a node.
    ///
    /// - Parameters:
    ///   - node: A node whose dialer is a ``GRPCDialer``.
    ///   - admits: Returns whether the client with this TLS-verified certificate may open a stream.
    ///     If `admits` is set, clients without a certificate are refused. If it is nil, the service
    ///     accepts all of the server's clients. It must not block.
    public init(_ node: any StreamAcceptor, admits: (@Sendable (Certificate) -> Bool)? = nil) {
      acceptor = node
      self.admits = admits
    }

    /// Creates a service that accepts only clients whose certificate has a name.
    ///
    /// - Parameters:
    ///   - node: A node whose dialer is a ``GRPCDialer``.
    ///   - clientName: The DNS name that a client's certificate must have; usually the dialer's
    ///     `serverName`.
    ///   - admits: A further check of the certificate, which must not block.
    public init(
      _ node: any StreamAcceptor,
      clientName: String,
      admits: (@Sendable (Certificate) -> Bool)? = nil
    ) {
      self.init(node, admits: admits)
      self.clientName = clientName
    }

    /// Registers the method `grapevine.v1.Gossip/Stream`; the server calls this.
    public func registerMethods<Transport: ServerTransport>(
      with router: inout RPCRouter<Transport>
    ) {
      router.registerHandler(
        forMethod: .gossip,
        deserializer: ChunkCoder(),
        serializer: ChunkCoder()
      ) { request, context in
        try authorize(context)
        return StreamingServerResponse { writer in
          let stream = ByteStream(reading: request.messages) { try await writer.write($0) }
          try await accept(stream, context)
          return [:]
        }
      }
    }

    private func authorize(_ context: ServerContext) throws {
      guard clientName != nil || admits != nil else { return }
      let details = context.transportSpecific as? HTTP2ServerTransport.Posix.Context
      guard let certificate = details?.peerCertificate else {
        throw RPCError(code: .unauthenticated, message: "the server needs a client certificate")
      }
      if let reason = ServerCheck.refusal(of: certificate, demanding: clientName) {
        throw RPCError(code: .permissionDenied, message: "the server refuses this node: \(reason)")
      }
      guard admits?(certificate) != false else {
        let message = "the server doesn't admit the certificate of \(certificate.subject)"
        throw RPCError(code: .permissionDenied, message: message)
      }
    }

    /// Serves the stream until it ends or the call is cancelled.
    ///
    /// Stopping on cancellation keeps the stream from blocking the server's shutdown.
    private func accept(_ stream: ByteStream, _ context: ServerContext) async throws {
      // The peer is given as `ipv4:10.0.0.1:7000` or `ipv6:[::1]:7000`.
      let source = Grapevine.Endpoint(String(context.remotePeer.dropFirst("ipv4:".count)))
      try await withThrowingTaskGroup { group in
        group.addTask { try await acceptor.accept(stream, from: source) }
        group.addTask { try await context.cancellation.cancelled }
        defer { group.cancelAll() }
        try await group.next()
      }
    }
  }
#endif
