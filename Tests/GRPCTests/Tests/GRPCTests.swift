import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import GrapevineTesting
import Testing

@testable import GrapevineGRPC

/// gRPC on loopback without TLS; `cluster.sh` has the cases with certificates.
@Suite(.serialized, .timeLimit(.minutes(3))) struct GRPCTests {
  private let dialer = GRPCDialer(security: .plaintext)

  private func transport(_ host: String = "127.0.0.1", port: Int = 0) -> HTTP2ServerTransport.Posix
  {
    let address: SocketAddress =
      host == "::1" ? .ipv6(host: host, port: port) : .ipv4(host: host, port: port)
    return HTTP2ServerTransport.Posix(address: address, transportSecurity: .plaintext)
  }

  private func address(of transport: HTTP2ServerTransport.Posix) async throws -> Grapevine.Endpoint
  {
    let address = try await transport.listeningAddress
    let port = try #require(address.ipv4?.port ?? address.ipv6?.port)
    return try #require(.init(address: address.ipv6?.host ?? "127.0.0.1", port: UInt16(port)))
  }

  private func node(port: Int) throws -> Node {
    var configuration = Node.Configuration(name: "node-\(port)", bind: "127.0.0.1:\(port)")
    configuration.dialer = dialer
    configuration.logSink = nil
    return try Node(configuration)
  }

  @Test(arguments: ["127.0.0.1", "::1"])
  func `The transport keeps all rules`(host: String) async throws {
    try await checkTransport(dialer) { acceptor, runChecks in
      let transport = transport(host)
      try await withGRPCServer(transport: transport, services: [GossipService(acceptor)]) { _ in
        try await runChecks(address(of: transport))
      }
    }
  }

  @Test func `A graceful shutdown leaves the cluster first, and ends`() async throws {
    let (staying, leaving) = (try node(port: 17_101), try node(port: 17_102))
    defer { for node in [staying, leaving] { node.close() } }
    let events = staying.events()
    try await withGRPCServer(transport: transport(port: 17_101), services: [GossipService(staying)])
    { _ in
      // The server begins its graceful shutdown when the closure returns.
      try await withGRPCServer(
        transport: transport(port: 17_102).leavingFirst(leaving),
        services: [GossipService(leaving)]
      ) { _ in
        try await leaving.join(["127.0.0.1:17101"])
        try await leaving.waitForReplication(of: leaving.set("key", "value"))
      }
      #expect(leaving.status == .left)
    }
    var seen: [String] = []
    for await case .event(let event) in events {
      if case .leaving = event { seen.append("leaving") }
      if case .down = event { break }
      if case .left = event {
        seen.append("left")
        break
      }
    }
    #expect(seen == ["leaving", "left"])
  }

  @Test func `A dial says what the server lacks`() async throws {
    let node = try node(port: 17_103)
    defer { node.close() }
    let cases: [([any RegistrableRPCService], String)] = [
      ([], "the server has no GossipService"),
      ([GossipService(node) { _ in true }], "the server needs a client certificate"),
    ]
    for (services, reason) in cases {
      let transport = transport()
      try await withGRPCServer(transport: transport, services: services) { _ in
        let error = await #expect(throws: (any Error).self) {
          let stream = ByteStream(reading: AsyncThrowingStream { nil }) { _ in }
          try await dialer.dial(address(of: transport), carrying: stream)
        }
        #expect(error.map { "\($0)" } == reason)
      }
    }
  }

  @Test func `Chunks are Protocol Buffers, and nothing else is read`() throws {
    let coder = ChunkCoder()
    let long = [UInt8](repeating: 0x80, count: 300)
    #expect(coder.serialize(long) as [UInt8] == [0x0A, 0xAC, 0x02] + long)
    #expect(try coder.deserialize([0x0A, 0xAC, 0x02] + long) == long)
    #expect(try coder.deserialize([UInt8]()) == [])
    let malformed: [[UInt8]] = [[0x0A], [0x0A, 2, 1], [0x0A, 1, 1, 1], [0x12, 0], [0x0A] + long]
    for bytes in malformed { #expect(throws: RPCError.self) { try coder.deserialize(bytes) } }
  }
}
