internal import Grapevine
internal import GrapevineCommandLine

#if GRPC
  internal import GRPCCore
  internal import GRPCNIOTransportHTTP2Posix
  internal import GrapevineGRPC
  internal import GrapevineTransport

  /// The gRPC server and dialer of one node, under mutual TLS; the server stops with this object.
  final class GRPCHost {
    let port: UInt16
    let dialer: any StreamDialer
    private let acceptor = LateAcceptor()
    private let server: GRPCServer<HTTP2ServerTransport.Posix>

    /// Forwards streams to a node that is set later.
    ///
    /// The node is created after the server, because the node needs the server's port.
    private struct LateAcceptor: StreamAcceptor {
      let node = Locked<Node?>(nil)

      func accept(_ stream: ByteStream, from source: Grapevine.Endpoint?) async throws {
        try await node.withLock { $0 }?.accept(stream, from: source)
      }
    }

    /// Listens on a free port of 127.0.0.1, with `ca.pem`, `node.pem` and `node.key` from `folder`.
    init(certificates folder: String) throws {
      let chain = [TLSConfig.CertificateSource.file(path: "\(folder)/node.pem", format: .pem)]
      let key = TLSConfig.PrivateKeySource.file(path: "\(folder)/node.key", format: .pem)
      let roots = [TLSConfig.CertificateSource.file(path: "\(folder)/ca.pem", format: .pem)]
      for name in ["ca.pem", "node.pem", "node.key"] { _ = try readFile("\(folder)/\(name)") }
      dialer = GRPCDialer(
        security: .mTLS(certificateChain: chain, privateKey: key) {
          $0.trustRoots = .certificates(roots)
        }
      )
      let transport = HTTP2ServerTransport.Posix(
        address: .ipv4(host: "127.0.0.1", port: 0),
        transportSecurity: .mTLS(certificateChain: chain, privateKey: key) {
          $0.trustRoots = .certificates(roots)
        }
      )
      server = GRPCServer(transport: transport, services: [GossipService(acceptor)])
      // This is where `leavingFirst` runs a server; it can't be used before the node exists.
      Task(executorPreference: (dialer as? GRPCDialer)?.executor) { [server] in
        try await server.serve()
      }
      port = try Self.port(of: transport)
    }

    // Cancelling a server while it accepts a connection makes swift-nio trap.
    deinit { server.beginGracefulShutdown() }

    func serve(_ node: Node) {
      _ = node.adoptExecutorForServer()
      acceptor.node.withLock { $0 = node }
    }

    /// Blocks until the server is listening, and returns its port.
    private static func port(of transport: HTTP2ServerTransport.Posix) throws -> UInt16 {
      let port = Locked<Int??>(nil)
      Task {
        let address = try? await transport.listeningAddress
        port.withLockNotifying { $0 = .some(address?.ipv4?.port) }
      }
      guard let port = port.wait(until: { $0 }) else {
        throw CommandError("a gRPC server could not start: check the certificates of --grpc")
      }
      return UInt16(port)
    }
  }
#else
  /// A stub for builds without the `GRPC` trait.
  struct GRPCHost {
    let port: UInt16
    let dialer: any StreamDialer

    init(certificates folder: String) throws {
      throw UsageError("--grpc needs a build with the trait: swift run --traits GRPC eval …")
    }

    func serve(_ node: Node) {}
  }
#endif
