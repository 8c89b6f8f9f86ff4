#if GRPC
  public import GRPCNIOTransportHTTP2Posix
  import Glibc
  import NIOCore

  extension HTTP2ServerTransport.Posix.Config {
    /// Makes the kernel close the connection of a client whose host has been silent for 40 seconds.
    ///
    /// Otherwise each host that vanishes leaves a connection behind, because gRPC's own keepalive
    /// waits for the client to acknowledge the shutdown. This turns on TCP keepalive, so clients
    /// that are merely idle stay connected. One that leaves its socket full for that long doesn't.
    public mutating func closeDeadConnections() {
      let (idleSeconds, probeSeconds, probeCount):
        (SocketOptionValue, SocketOptionValue, SocketOptionValue) = (20, 5, 4)
      let usersCallback = channelDebuggingCallbacks.onAcceptTCPConnection
      channelDebuggingCallbacks.onAcceptTCPConnection = { channel in
        _ = channel.setOption(.socketOption(.so_keepalive), value: 1)
        _ = channel.setOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: idleSeconds)
        _ = channel.setOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: probeSeconds)
        _ = channel.setOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: probeCount)
        // The kernel sends no probes while bytes are unacknowledged, such as the end of a call.
        let milliseconds = 1_000 * (idleSeconds + probeSeconds * probeCount)
        _ = channel.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
        return usersCallback?(channel) ?? channel.eventLoop.makeSucceededVoidFuture()
      }
    }
  }
#endif
