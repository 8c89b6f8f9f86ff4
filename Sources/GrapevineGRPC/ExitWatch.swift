#if GRPC
  import Glibc
  import GrapevineTransport
  import NIOCore
  import NIOSSL

  /// Decides whether a connection has closed because the server's process has ended.
  ///
  /// The kernel of such a process sends a FIN and nothing else. A server that closes a connection
  /// itself says so in TLS first, and a firewall sends a reset. Without TLS, nothing is decided.
  struct ExitWatch: Sendable {
    private struct State {
      var localPort: UInt16 = 0
      var hasFIN: Bool = false
      var hasExited: Bool = false
    }

    private let state: Locked<State> = Locked(State())

    /// The connection's port; 0 without TLS.
    var localPort: UInt16 { state.withLock { $0.localPort } }
    var hasExited: Bool { state.withLock { $0.hasExited } }

    func install(in pipeline: ChannelPipeline.SynchronousOperations) throws {
      guard let tls = try? pipeline.handler(type: NIOSSLClientHandler.self) else { return }
      try pipeline.addHandler(TCPHandler(state), position: .before(tls))
      try pipeline.addHandler(TLSHandler(state), position: .after(tls))
    }

    private final class TCPHandler: ChannelInboundHandler {
      typealias InboundIn = ByteBuffer

      private let state: Locked<State>
      private var hasRead: Bool = false

      init(_ state: Locked<State>) { self.state = state }

      func channelActive(context: ChannelHandlerContext) {
        state.withLock { $0.localPort = UInt16(context.localAddress?.port ?? 0) }
        context.fireChannelActive()
      }

      func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        hasRead = true
        context.fireChannelRead(data)
      }

      func channelReadComplete(context: ChannelHandlerContext) {
        defer { context.fireChannelReadComplete() }
        guard !exchange(&hasRead, with: false) else { return }
        // A read also finds the end after a reset, if a write has already taken the error.
        (context.channel as? any SocketOptionProvider)?.getTCPInfo().whenSuccess { [state] info in
          state.withLock { $0.hasFIN = info.tcpi_state == TCP_CLOSE_WAIT }
        }
      }
    }

    private final class TLSHandler: ChannelInboundHandler {
      typealias InboundIn = ByteBuffer

      private let state: Locked<State>

      init(_ state: Locked<State>) { self.state = state }

      func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case NIOSSLError.uncleanShutdown = error { state.withLock { $0.hasExited = $0.hasFIN } }
        context.fireErrorCaught(error)
      }
    }
  }
#endif
