import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import GrapevineEncryption
import GrapevineGRPC

/// How the servers of the shop reach each other.
enum Transport: String {
  case udp, tcp, encrypted, grpc

  private static let chain: [TLSConfig.CertificateSource] = [
    .file(path: "../tls.pem", format: .pem)
  ]
  private static let key: TLSConfig.PrivateKeySource = .file(path: "../tls.key", format: .pem)

  func configure(_ configuration: inout Node.Configuration) throws {
    switch self {
    case .udp: break
    case .tcp: configuration.transport = .streams
    case .encrypted:
      configuration.sealer = try Keyring(
        SealingKey(hexadecimal: String(repeating: "5a", count: 32))
      )
    case .grpc:
      configuration.dialer = GRPCDialer(
        security: .mTLS(certificateChain: Self.chain, privateKey: Self.key) {
          $0.trustRoots = .certificates(Self.chain)
        },
        serverName: "shop.internal"
      )
    }
  }

  /// Like a real server, runs until it is cancelled.
  func serve(_ node: Node) async throws {
    guard self == .grpc else { return try await Task.sleep(for: .seconds(86_400)) }
    let transport = HTTP2ServerTransport.Posix(
      address: .ipv4(host: node.address.address, port: Int(node.address.port)),
      transportSecurity: .mTLS(certificateChain: Self.chain, privateKey: Self.key) {
        $0.trustRoots = .certificates(Self.chain)
      }
    )
    try await GRPCServer(transport: transport.leavingFirst(node), services: [GossipService(node)])
      .serve()
  }
}
