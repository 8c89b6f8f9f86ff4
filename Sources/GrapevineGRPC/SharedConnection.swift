#if GRPC
  import GRPCCore
  import GRPCNIOTransportHTTP2Posix
  import Grapevine
  import GrapevineTransport
  import NIOCore

  /// One HTTP/2 connection, which carries all streams to an address until it is *retired*.
  ///
  /// A retired connection takes no new calls, and closes after its last one. It never reconnects,
  /// because only the node knows whether it still needs the peer.
  final class SharedConnection: Sendable {
    typealias Client = GRPCClient<HTTP2ClientTransport.Posix>

    struct Settings: Sendable {
      let security: HTTP2ClientTransport.Posix.TransportSecurity
      let configuration: HTTP2ClientTransport.Posix.Config
      let check: ServerCheck
      let interceptors: [any ClientInterceptor]
      /// How long a connection stays open without a call.
      var lingerTime: NIOCore.TimeAmount = .seconds(10)
      /// How long a connection may take to start its first call.
      var handshakeTimeout: NIOCore.TimeAmount = .seconds(30)
      /// How long a server must have been silent during an abandoned call to count as lost.
      ///
      /// A node abandons a tunnel after it has waited a little longer for a confirmation.
      var silenceLimit: NIOCore.TimeAmount = .seconds(3)
    }

    private struct State {
      var client: Client?
      var running: Task<Void, any Error>?
      /// The start times of the calls, by their numbers.
      var calls: [Int: NIODeadline] = [:]
      var callCount: Int = 0
      var hasSocket: Bool = false
      var isReady: Bool = false
      var isRetired: Bool = false
      var lastReadAt: NIODeadline = .distantPast
      var closing: Scheduled<Void>?
    }

    let exitWatch: ExitWatch = ExitWatch()
    private let state: Locked<State> = Locked(State())
    private let createdAt: NIODeadline = .now()
    private let settings: Settings
    private let didClose: @Sendable (SharedConnection) -> Void

    /// Loads the certificates; the first call connects.
    init(
      to address: Grapevine.Endpoint,
      _ settings: Settings,
      didClose: @escaping @Sendable (SharedConnection) -> Void
    ) throws {
      (self.settings, self.didClose) = (settings, didClose)
      var configuration = settings.configuration
      let usersCallback = configuration.channelDebuggingCallbacks.onCreateTCPConnection
      configuration.channelDebuggingCallbacks.onCreateTCPConnection = { [self] channel in
        (usersCallback?(channel) ?? channel.eventLoop.makeSucceededVoidFuture())
          .hop(to: channel.eventLoop).flatMapThrowing { try self.adopt(channel) }
      }
      let (host, port) = (address.address, Int(address.port))
      let target: any ResolvableTarget =
        address.isIPv6 ? .ipv6(address: host, port: port) : .ipv4(address: host, port: port)
      let transport = try HTTP2ClientTransport.Posix(
        target: target,
        transportSecurity: settings.security,
        config: configuration,
        eventLoopGroup: TransportThread.shared.loop
      )
      let client = GRPCClient(transport: transport, interceptors: settings.interceptors)
      state.withLock { $0.client = client }
    }

    /// A call's share of a connection, which the caller must end.
    struct Call: Sendable {
      let connection: SharedConnection
      let client: Client
      let number: Int
      /// Whether the connection had worked before this call.
      let isReusing: Bool
    }

    /// Registers a call; returns nil if the connection is retired.
    func beginCall() -> Call? {
      state.withLock { state in
        guard !state.isRetired, let client = state.client,
          state.isReady || .now() - createdAt < settings.handshakeTimeout
        else { return nil }
        state.closing.take()?.cancel()
        state.running =
          state.running
          ?? Task(executorPreference: TransportThread.shared) { try await client.runConnections() }
        state.callCount += 1
        let number = state.callCount
        state.calls[number] = .now()
        return Call(connection: self, client: client, number: number, isReusing: state.isReady)
      }
    }

    /// Records that a call has started, so the handshake is complete.
    func markReady() { state.withLock { $0.isReady = true } }

    /// Ends a call; doing so twice is harmless.
    func end(_ call: Call) {
      update { state in
        guard let start = state.calls.removeValue(forKey: call.number) else { return }
        if state.isReady, .now() - max(start, state.lastReadAt) >= settings.silenceLimit {
          state.isRetired = true
        }
        guard state.calls.isEmpty else { return }
        state.closing = TransportThread.shared.loop.scheduleTask(in: settings.lingerTime) {
          self.update { if $0.calls.isEmpty { $0.isRetired = true } }
        }
      }
    }

    func retire() { update { $0.isRetired = true } }

    /// Changes the state, and then closes the connection if it has no further use.
    private func update(_ change: (inout State) -> Void) {
      let running: Task<Void, any Error>? = state.withLock { state in
        change(&state)
        guard state.isRetired, state.calls.isEmpty else { return nil }
        state.closing.take()?.cancel()
        state.client = nil
        return state.running.take()
      }
      guard let running else { return }
      running.cancel()
      didClose(self)
    }

    /// Prepares the first socket, and refuses the one with which gRPC answers a server's GOAWAY.
    private func adopt(_ channel: any Channel) throws {
      guard !state.withLock({ exchange(&$0.hasSocket, with: true) }) else {
        retire()
        state.withLock { $0.client }?.beginGracefulShutdown()
        throw DialError(description: "the server is closing the connection")
      }
      channel.closeFuture.whenComplete { _ in self.retire() }
      try channel.pipeline.syncOperations.addHandler(ReadRecorder(state), position: .first)
      try exitWatch.install(in: channel.pipeline.syncOperations)
      try settings.check.install(in: channel.pipeline.syncOperations)
    }

    private final class ReadRecorder: ChannelInboundHandler {
      typealias InboundIn = ByteBuffer

      private let state: Locked<State>

      init(_ state: Locked<State>) {
        self.state = state
      }

      func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        state.withLock { $0.lastReadAt = .now() }
        context.fireChannelRead(data)
      }
    }
  }
#endif
