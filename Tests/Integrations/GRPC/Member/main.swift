import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import GrapevineGRPC
import NIOCertificateReloading
import X509

// GRPCMember PORT CERTIFICATE SEED [ADVERTISE]: a node that shares the port of an application's
// server. CERTIFICATE is a path without `.pem` or `.key`; `ca.pem` is in the same folder.
let arguments = CommandLine.arguments
let (port, certificate) = (Int(arguments[1]) ?? 0, arguments[2])
let authority = URL(filePath: certificate).deletingLastPathComponent().path + "/ca.pem"
let roots = TLSConfig.TrustRootsSource.certificates([.file(path: authority, format: .pem)])
let reloader = try TimedCertificateReloader.makeReloaderValidatingSources(
  refreshInterval: .seconds(1),
  certificateSource: .init(location: .file(path: "\(certificate).pem"), format: .pem),
  privateKeySource: .init(location: .file(path: "\(certificate).key"), format: .pem)
)
let clientSecurity: HTTP2ClientTransport.Posix.TransportSecurity =
  certificate.hasSuffix("anonymous")
  ? .tls { $0.trustRoots = roots }
  : try .mTLS(certificateReloader: reloader) { $0.trustRoots = roots }

/// The application's own service, which answers with its node's name.
struct Greeter: RegistrableRPCService, MessageSerializer, MessageDeserializer {
  static let method = MethodDescriptor(fullyQualifiedService: "example.Greeter", method: "Greet")
  var name = ""

  func registerMethods<Transport: ServerTransport>(with router: inout RPCRouter<Transport>) {
    router.registerHandler(forMethod: Self.method, deserializer: self, serializer: self) { _, _ in
      StreamingServerResponse(single: ServerResponse(message: name))
    }
  }

  func serialize<Bytes: GRPCContiguousBytes>(_ message: String) -> Bytes { Bytes(message.utf8) }

  func deserialize(_ bytes: some GRPCContiguousBytes) -> String {
    bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
  }

  /// Calls the service at an address learned through gossip.
  func call(_ address: Grapevine.Endpoint) async throws -> String {
    try await withGRPCClient(
      transport: .http2NIOPosix(
        target: .ipv4(address: address.address, port: Int(address.port)),
        transportSecurity: clientSecurity
      )
    ) { client in
      try await client.unary(
        request: ClientRequest(message: ""),
        descriptor: Self.method,
        serializer: self,
        deserializer: self,
        options: .defaults
      ) { try $0.message }
    }
  }
}

/// Prints membership events, and calls the greeter of each member that joins.
func report(_ node: Node) async {
  for await case .event(let event) in node.events() {
    switch event {
    case .down(let id): print("down", id.name)
    case .left(let id): print("left", id.name)
    case .joined(let id):
      guard let address = node.member(named: id.name)?.address else { break }
      Task { print("greeted by", try await Greeter().call(address)) }
    default: break
    }
  }
}

var configuration = Node.Configuration(
  name: "node-\(port)",
  bind: "127.0.0.1:\(port)",
  seedAddresses: [arguments[3]]
)
configuration.advertise = arguments.dropFirst(4).first
configuration.dialer = GRPCDialer(security: clientSecurity, serverName: "cluster.test")

try await withNode(configuration, leavingOn: [.sigterm]) { node in
  let transport = HTTP2ServerTransport.Posix(
    address: .ipv4(host: "127.0.0.1", port: port),
    transportSecurity: try .mTLS(certificateReloader: reloader) { $0.trustRoots = roots }
  )
  let gossip = GossipService(node) { "\($0.subject)" != "CN=guest" }
  let services: [any RegistrableRPCService] = [Greeter(name: node.name), gossip]
  // 2 MB in total, which exceeds a packet, an HTTP/2 window and nginx's request body limit.
  for index in 0..<40 { try node.set("part/\(index)", [UInt8](repeating: 1, count: 50_000)) }
  let key = ClusterKey<Int>("port")
  try node.set(key, port)
  Task { await report(node) }
  Task { try await reloader.run() }
  Task { for await ports in node.view(of: key) { print("ports", ports.values.sorted()) } }
  Task { for await leader in node.leaders(of: "job") { print("leader", leader?.name ?? "none") } }
  try await withGRPCServer(transport: transport.leavingFirst(node), services: services) { _ in
    try await node.lead("job") { _ in try await Task.sleep(for: .seconds(3_600)) }
  }
}
