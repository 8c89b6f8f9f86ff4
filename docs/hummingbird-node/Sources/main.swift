import AsyncHTTPClient
import Foundation
import Grapevine
import GrapevineServiceLifecycle
import HTTPTypes
import Hummingbird
import HummingbirdHTTP2
import NIOSSL
import ServiceLifecycle

// HummingbirdNode PORT FOLDER: a web server that gossips on its own port, under mutual TLS.
// FOLDER has ca.pem, and node.pem with node.key for the address 127.0.0.1.
let (port, folder) = (Int(CommandLine.arguments[1]) ?? 8443, CommandLine.arguments[2])
let chain = try NIOSSLCertificate.fromPEMFile("\(folder)/node.pem")
  .map(NIOSSLCertificateSource.certificate)
let key = NIOSSLPrivateKeySource.privateKey(try .init(file: "\(folder)/node.key", format: .pem))
let roots = NIOSSLTrustRoots.file("\(folder)/ca.pem")
let serverTLS = TLSConfiguration.makeServerConfigurationWithMTLS(
  certificateChain: chain,
  privateKey: key,
  trustRoots: roots
)
var clientTLS = TLSConfiguration.makeClientConfiguration()
(clientTLS.certificateChain, clientTLS.privateKey, clientTLS.trustRoots) = (chain, key, roots)
var settings = HTTPClient.Configuration(tlsConfiguration: clientTLS)
// The node retries by itself.
settings.connectionPool.retryConnectionEstablishment = false
let client = HTTPClient(configuration: settings)

var configuration = Node.Configuration(
  name: "web-\(port)",
  bind: "127.0.0.1:\(port)",
  seedAddresses: ["127.0.0.1:8443", "127.0.0.1:8444"]
)
configuration.dialer = HTTPDialer(client: client)
configuration.statusPage = .embedded

let node = try Node(configuration)
let portKey = ClusterKey<Int>("port")
try node.set(portKey, port)
let servers = node.view(of: portKey)
Task { for await ports in servers { print("ports", ports.values.sorted()) } }

let router = Router()
router.get("servers") { _, _ in servers.current.values.sorted() }
router.addGossip(for: node)
// Every client has shown a certificate. For a stricter rule, add a middleware to these routes.
for path: RouterPath in ["cluster", "cluster/**"] {
  router.get(path) { request, _ in
    let page = node.statusPageResponse(
      for: String(request.uri.string.dropFirst("/cluster".count))
    )
    var headers = HTTPFields()
    for (name, value) in page.headers {
      if let name = HTTPField.Name(name) { headers[name] = value }
    }
    let body = ResponseBody(byteBuffer: ByteBuffer(bytes: page.body))
    return Response(status: .init(code: page.status), headers: headers, body: body)
  }
}
let application = Application(
  router: router,
  server: try .http2Upgrade(tlsConfiguration: serverTLS),
  configuration: .init(address: .hostname("127.0.0.1", port: port))
)
// On a signal the node leaves first, and the server then stops gracefully.
try await ServiceGroup(
  services: [application, NodeService(node)],
  gracefulShutdownSignals: [.sigterm, .sigint],
  logger: application.logger
).run()
try await client.shutdown().get()
