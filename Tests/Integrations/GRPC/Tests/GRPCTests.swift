import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import GrapevineTesting
import Testing

@testable import GrapevineGRPC

/// gRPC on loopback without TLS; `grpc-cluster.sh` has the cases with certificates.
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

  /// Runs `body` once a server for the node listens, which `withGRPCServer` doesn't wait for.
  private func serving(_ node: Node, _ body: () async throws -> Void) async throws {
    let transport = transport(port: Int(node.address.port))
    try await withGRPCServer(transport: transport, services: [GossipService(node)]) { _ in
      _ = try await transport.listeningAddress
      try await body()
    }
  }

  @Test(arguments: ["127.0.0.1", "::1"])
  func `The gRPC transport passes the transport checks`(host: String) async throws {
    try await checkTransport(dialer) { acceptor, runChecks in
      let transport = transport(host)
      try await withGRPCServer(transport: transport, services: [GossipService(acceptor)]) { _ in
        try await runChecks(address(of: transport))
      }
    }
  }

  @Test func `A graceful shutdown leaves the cluster before the server stops`() async throws {
    let (staying, leaving) = (try node(port: 17_101), try node(port: 17_102))
    defer { for node in [staying, leaving] { node.close() } }
    let events = staying.events()
    try await serving(staying) {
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

  @Test func `A server that is cancelled while it starts ends without an error`() async throws {
    for _ in 0..<50 {
      let node = try node(port: 17_107)
      node.close()
      let server = GRPCServer(transport: transport().leavingFirst(node), services: [])
      let serving = Task { try await server.serve() }
      serving.cancel()
      try await serving.value
    }
  }

  @Test func `A cancelled server ends running calls after its timeout`() async throws {
    /// A service whose calls end only when their task is canceled.
    struct Endless: RegistrableRPCService {
      let called: AsyncStream<Void>.Continuation

      func registerMethods<Transport: ServerTransport>(with router: inout RPCRouter<Transport>) {
        let coder = ChunkCoder()
        router.registerHandler(forMethod: .gossip, deserializer: coder, serializer: coder) { _, _ in
          called.yield()
          try await Task.sleep(for: .seconds(3_600))
          throw CancellationError()
        }
      }
    }
    let (node, base) = (try node(port: 17_104), transport())
    defer { node.close() }
    let (calls, called) = AsyncStream<Void>.makeStream()
    let server = GRPCServer(
      transport: base.leavingFirst(node, timeout: .seconds(1)),
      services: [Endless(called: called)]
    )
    let serving = Task { try await server.serve() }
    let stream = ByteStream(reading: AsyncThrowingStream { nil }) { _ in }
    let call = Task { try await dialer.dial(address(of: base), carrying: stream) }
    for await _ in calls { break }
    let drained = await ContinuousClock().measure {
      serving.cancel()
      _ = await (serving.result, call.result)
    }
    #expect(drained >= .seconds(1) && node.status == .left)
  }

  @Test func `Large state, views, messages and metrics work`() async throws {
    let (one, other) = (try node(port: 17_105), try node(port: 17_106))
    defer { for node in [one, other] { node.close() } }
    let large = (0..<300_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
    let question = ClusterQuestion<[UInt8], [UInt8]>("reverse")
    _ = try other.answer(question) { bytes, _ in bytes.reversed() }
    let key = ClusterKey<Int>("load")
    try one.update((0..<100).map { .set(key: "\($0)", value: Array(large.prefix(60_000))) })
    try one.set(key, 7)

    try await serving(one) {
      try await serving(other) {
        try await other.join(["127.0.0.1:17105"])
        for await loads in other.view(of: key) where loads.values.contains(7) { break }
        #expect(other.value(of: "99", member: one.id.name) == Array(large.prefix(60_000)))
        let answer = try await one.ask(question, large, to: other.id.name, timeout: .seconds(60))
        #expect(answer == large.reversed())
        let line = try #require(
          one.metrics.prometheusText().split(separator: "\n")
            .first { $0.hasPrefix("grapevine_stream_bytes_total{direction=\"out\"} ") }
        )
        #expect(Int(line.drop { $0 != " " }.dropFirst()) ?? 0 > 6_000_000)
      }
    }
  }

  @Test func `A failed dial reports a missing service or client certificate`() async throws {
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

  @Test func `Chunks are encoded as Protocol Buffers, and malformed ones are rejected`() throws {
    let coder = ChunkCoder()
    let long = [UInt8](repeating: 0x80, count: 300)
    #expect(coder.serialize(long) as [UInt8] == [0x0A, 0xAC, 0x02] + long)
    #expect(try coder.deserialize([0x0A, 0xAC, 0x02] + long) == long)
    #expect(try coder.deserialize([UInt8]()) == [])
    let malformed: [[UInt8]] = [[0x0A], [0x0A, 2, 1], [0x0A, 1, 1, 1], [0x12, 0], [0x0A] + long]
    for bytes in malformed { #expect(throws: RPCError.self) { try coder.deserialize(bytes) } }
  }
}
