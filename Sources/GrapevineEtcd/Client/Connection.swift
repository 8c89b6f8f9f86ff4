#if Etcd
  import GRPCCore
  import GRPCNIOTransportHTTP2Posix
  import Grapevine
  import GrapevineTransport

  /// One authenticated gRPC connection to one etcd member.
  final class Connection: Sendable {
    private typealias Transport = HTTP2ClientTransport.Posix
    /// A task that returns the auth token, or nil if etcd has authentication disabled.
    private typealias Login = Task<String?, any Error>

    /// The maximum size of a response in bytes.
    ///
    /// Only a watch response can exceed this limit, and the store then restarts the watch.
    private static let responseSizeLimit = 4 << 20

    let url: ClientURL
    private let configuration: EtcdLockStore.Configuration
    private let client: GRPCClient<Transport>
    private let runner: Task<Void, any Error>
    private let login = Locked<Login?>(nil)
    private let loginThrottle: LoginThrottle

    /// Connects to a URL; `turn` chooses among the addresses of a host name.
    init(
      to url: ClientURL,
      turn: Int,
      _ configuration: EtcdLockStore.Configuration,
      throttle: LoginThrottle
    )
      throws(EtcdError)
    {
      self.url = url
      loginThrottle = throttle
      self.configuration = configuration
      client = GRPCClient(transport: try Self.makeTransport(to: url, turn: turn, configuration))
      runner = Task { [client] in try await client.runConnections() }
    }

    /// Drops the connection, which fails all calls on it.
    func close() {
      client.beginGracefulShutdown()
      runner.cancel()
    }

    /// Sends one request and returns its response.
    func call(_ method: MethodDescriptor, _ request: Message) async throws -> Message {
      try await authenticated { try await send(method, request, token: $0) }
    }

    /// Sends one request, and passes each response to `receive` until the stream ends.
    func stream(
      _ method: MethodDescriptor,
      _ request: Message,
      receive: @escaping @Sendable (Message) throws -> Void
    ) async throws {
      try await authenticated { token in
        try await open(method, request, token: token, timeout: nil) { responses in
          for try await message in responses { try receive(message) }
        }
      }
    }

    private func send(_ method: MethodDescriptor, _ request: Message, token: String?) async throws
      -> Message
    {
      let timeout = configuration.requestTimeout
      return try await open(method, request, token: token, timeout: timeout) { responses in
        var last: Message?
        for try await message in responses {
          last = message
          if method.isBidirectional { break }
        }
        guard let last else { throw RPCError(code: .unavailable, message: "no response") }
        return last
      }
    }

    private func open<Result: Sendable>(
      _ method: MethodDescriptor,
      _ request: Message,
      token: String?,
      timeout: Duration?,
      read: @escaping @Sendable (RPCAsyncSequence<Message, any Error>) async throws -> Result
    ) async throws -> Result {
      let isRead = Watched(false)
      let requests = StreamingClientRequest(metadata: Self.metadata(token: token)) { writer in
        try await writer.write(request)
        // Keep the request stream open: etcd's gRPC proxy ends a watch or renewal as soon as that
        // stream closes.
        if method.isBidirectional { await isRead.wait { $0 } }
      }
      return try await client.bidirectionalStreaming(
        request: requests,
        descriptor: method,
        serializer: Message.Coder(),
        deserializer: Message.Coder(),
        options: Self.options(timeout: timeout)
      ) { response in
        defer { isRead.update { $0 = true } }
        return try await read(response.messages)
      }
    }

    private static func metadata(token: String?) -> Metadata {
      // With this header, a member without a leader fails calls and ends watches instead of
      // hanging.
      var metadata: Metadata = ["hasleader": "true"]
      if let token { metadata.addString(token, forKey: "token") }
      return metadata
    }

    private static func options(timeout: Duration?) -> CallOptions {
      var options = CallOptions.defaults
      options.timeout = timeout
      options.maxResponseMessageBytes = responseSizeLimit
      // Set the request limit too, because the NIO transport also applies it to responses.
      options.maxRequestMessageBytes = responseSizeLimit
      return options
    }
  }

  // MARK: Authentication

  extension Connection {
    /// Calls `body` with the auth token, and retries once if the token was expired or missing.
    private func authenticated<Result>(_ body: (String?) async throws -> Result) async throws
      -> Result
    {
      guard let credentials = configuration.credentials else { return try await body(nil) }
      let first = logIn(credentials, replacing: nil)
      let token = try await first.value
      do {
        return try await body(token)
      } catch {
        // If authentication was enabled after the login, a call without a token runs as the
        // certificate's user and may be denied.
        let code = EtcdError(error, from: url, configuration).code
        guard code == .tokenExpired || (code == .permissionDenied && token == nil) else {
          throw error
        }
        return try await body(logIn(credentials, replacing: first).value)
      }
    }

    /// Returns a login that concurrent calls share, since each login makes etcd hash the password.
    private func logIn(_ credentials: EtcdLockStore.Credentials, replacing stale: Login?) -> Login {
      login.withLock { current in
        if let current, current != stale { return current }
        let next = Login {
          await loginThrottle.wait()
          let request = Request.authenticate(credentials)
          do {
            return try await request.read(send(request.method, request.message, token: nil))
          } catch let error as RPCError where error.message.contains("is not enabled") {
            return nil
          } catch {
            login.withLock { $0 = nil }
            throw error
          }
        }
        current = next
        return next
      }
    }
  }

  /// Limits the logins of all of a store's connections to one per second.
  final class LoginThrottle: Sendable {
    private static let interval = Duration.seconds(1)

    private let nextLogin = Locked(ContinuousClock.now)

    func wait() async {
      let loginTime = nextLogin.withLock { next in
        let loginTime = max(next, .now)
        next = loginTime + Self.interval
        return loginTime
      }
      try? await Task.sleep(until: loginTime)
    }
  }

  // MARK: Transport

  extension Connection {
    private static func makeTransport(
      to url: ClientURL,
      turn: Int,
      _ configuration: EtcdLockStore.Configuration
    ) throws(EtcdError) -> Transport {
      let target: any ResolvableTarget =
        switch url.address {
        case .host(let name, let port): .dns(host: name, port: Int(port))
        case .endpoint(let host) where host.isIPv6:
          .ipv6(address: host.address, port: Int(host.port))
        case .endpoint(let host): .ipv4(address: host.address, port: Int(host.port))
        }
      var tls = Transport.TransportSecurity.TLS.defaults
      var files: [String] = []
      if let file = configuration.certificateAuthorityFile {
        tls.trustRoots = .certificates([.file(path: file, format: .pem)])
        files.append(file)
      }
      if let certificate = configuration.certificateFile, let key = configuration.privateKeyFile {
        tls.certificateChain = [.file(path: certificate, format: .pem)]
        tls.privateKey = .file(path: key, format: .pem)
        files += [certificate, key]
      }
      var resolvers = NameResolverRegistry.defaults
      resolvers.removeFactory(ofType: NameResolvers.DNS.self)
      resolvers.registerFactory(RotatingResolver(turn: turn))
      do {
        return try Transport(
          target: target,
          transportSecurity: url.usesTLS ? .tls(tls) : .plaintext,
          resolverRegistry: resolvers
        )
      } catch {
        throw EtcdError(
          .invalidConfiguration,
          value: files.joined(separator: ", "),
          reason: "can't load the certificates: \(EtcdError.rootCause(of: error))"
        )
      }
    }
  }
#endif
