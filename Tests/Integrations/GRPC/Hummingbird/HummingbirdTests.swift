import AsyncHTTPClient
import Foundation
import Grapevine
import GrapevineTesting
import Hummingbird
import HummingbirdHTTP2
import NIOSSL
import ServiceLifecycle
import Testing

/// Checks the transport of docs/hummingbird-node, to which `Gossip.swift` links.
@Test(.timeLimit(.minutes(3))) func `The Hummingbird example passes the transport checks`()
  async throws
{
  let (certificate, key) = try selfSignedCertificate()
  var trusting = TLSConfiguration.makeClientConfiguration()
  trusting.trustRoots = .certificates([certificate])
  var settings = HTTPClient.Configuration(tlsConfiguration: trusting)
  settings.connectionPool.retryConnectionEstablishment = false

  try await HTTPClient.withHTTPClient(configuration: settings) { client in
    try await checkTransport(HTTPDialer(client: client)) { acceptor, runChecks in
      let router = Router()
      router.addGossip(for: acceptor)
      let (ports, listening) = AsyncStream<Int?>.makeStream()
      let server = Application(
        router: router,
        server: try .http2Upgrade(
          tlsConfiguration: .makeServerConfiguration(
            certificateChain: [.certificate(certificate)],
            privateKey: .privateKey(key)
          )
        ),
        configuration: .init(address: .hostname("127.0.0.1", port: 0)),
        onServerRunning: { listening.yield($0.localAddress?.port) }
      )
      var settings = ServiceGroupConfiguration(services: [server], logger: server.logger)
      // The checks leave some streams open.
      settings.maximumGracefulShutdownDuration = .seconds(2)
      let group = ServiceGroup(configuration: settings)
      let serving = Task {
        defer { listening.finish() }
        try await group.run()
      }
      let port = try #require(await ports.first { _ in true } ?? nil)
      try await runChecks(#require(Endpoint("127.0.0.1:\(port)")))
      await group.triggerGracefulShutdown()
      _ = await serving.result
    }
  }
}

private func selfSignedCertificate() throws -> (NIOSSLCertificate, NIOSSLPrivateKey) {
  let (openssl, output) = (Process(), Pipe())
  let words = """
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node \
    -addext subjectAltName=IP:127.0.0.1 -keyout -
    """
  openssl.executableURL = URL(filePath: "/usr/bin/env")
  openssl.arguments = words.components(separatedBy: " ")
  (openssl.standardOutput, openssl.standardError) = (output, FileHandle.nullDevice)
  try openssl.run()
  let text = Array(output.fileHandleForReading.readDataToEndOfFile())
  return (try .init(bytes: text, format: .pem), try .init(bytes: text, format: .pem))
}
