import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import NIOCore
import Synchronization
import Testing

@testable import GrapevineGRPC

@Suite(.serialized, .timeLimit(.minutes(3))) struct SharedConnectionTests {
  /// Returns each stream's bytes, and records the client ports, one for each connection.
  private final class Echo: StreamAcceptor {
    let ports: Mutex<Set<UInt16?>> = Mutex([])

    func accept(_ stream: ByteStream, from source: Grapevine.Endpoint?) async throws {
      ports.withLock { _ = $0.insert(source?.port) }
      for try await bytes in stream { try await stream.write(bytes) }
    }
  }

  private struct Token: ClientInterceptor, ServerInterceptor {
    func intercept<Input, Output>(
      request: StreamingClientRequest<Input>,
      context: ClientContext,
      next: (StreamingClientRequest<Input>, ClientContext) async throws ->
        StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
      var request = request
      request.metadata.addString("Bearer test", forKey: "authorization")
      return try await next(request, context)
    }

    func intercept<Input, Output>(
      request: StreamingServerRequest<Input>,
      context: ServerContext,
      next:
        @Sendable (StreamingServerRequest<Input>, ServerContext) async throws ->
        StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
      guard request.metadata[stringValues: "authorization"].contains("Bearer test") else {
        throw RPCError(code: .unauthenticated, message: "no token")
      }
      return try await next(request, context)
    }
  }

  /// Runs a server, and returns how many connections have carried streams to it.
  private func connectionCount(
    interceptors: [any ServerInterceptor] = [],
    during body: (Grapevine.Endpoint) async throws -> Void
  ) async throws -> Int {
    let (echo, host) = (Echo(), "127.0.0.1")
    let transport =
      HTTP2ServerTransport.Posix(address: .ipv4(host: host, port: 0), transportSecurity: .plaintext)
    let services = [GossipService(echo)]
    try await withGRPCServer(transport: transport, services: services, interceptors: interceptors) {
      _ in
      let port = try #require(await transport.listeningAddress.ipv4?.port)
      try await body(#require(Grapevine.Endpoint(address: host, port: UInt16(port))))
    }
    return echo.ports.withLock(\.count)
  }

  /// Sends a byte, and ends or abandons the stream when the byte has returned.
  private func call(_ dialer: GRPCDialer, _ address: Grapevine.Endpoint, abandons: Bool = false)
    async throws
  {
    let (bytes, input) = AsyncThrowingStream<[UInt8], any Error>.makeStream()
    let (echoes, output) = AsyncStream<[UInt8]>.makeStream()
    let dial = Task {
      defer { output.finish() }
      try await dialer.dial(address, carrying: ByteStream(reading: bytes) { output.yield($0) })
    }
    input.yield([7])
    let echo = await echoes.first { _ in true }
    abandons ? dial.cancel() : input.finish()
    if case .failure(let error) = await dial.result, !abandons { throw error }
    #expect(echo == [7])
  }

  @Test func `Streams share a connection, which outlives abandoned ones`() async throws {
    let dialer = GRPCDialer(security: .plaintext)
    let count = try await connectionCount { address in
      for index in 0..<500 { try await call(dialer, address, abandons: index % 10 == 0) }
    }
    #expect(count == 1)
  }

  @Test func `A connection without calls closes`() async throws {
    let (closings, closed) = AsyncStream<Void>.makeStream()
    var dialer = GRPCDialer(security: .plaintext) {
      $0.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
        channel.closeFuture.whenComplete { _ in closed.finish() }
        return channel.eventLoop.makeSucceededVoidFuture()
      }
    }
    dialer.settings.lingerTime = .milliseconds(10)
    let count = try await connectionCount { address in
      try await call(dialer, address)
      for await _ in closings {}
      try await call(dialer, address)
    }
    #expect(count == 2)
  }

  @Test func `A connection whose handshake hangs takes no further calls`() throws {
    var settings = GRPCDialer(security: .plaintext).settings
    settings.handshakeTimeout = .zero
    let connection = try SharedConnection(to: #require(.init("127.0.0.1:1")), settings) { _ in }
    #expect(connection.beginCall() == nil)
  }

  @Test func `Interceptors add tokens to the calls`() async throws {
    let count = try await connectionCount(interceptors: [Token()]) { address in
      try await call(GRPCDialer(security: .plaintext, interceptors: [Token()]), address)
      let error = await #expect(throws: DialError.self) {
        try await call(GRPCDialer(security: .plaintext), address)
      }
      #expect(error?.description == "no token")
    }
    #expect(count == 1)
  }

  @Test func `A dialer that checks certificates refuses plaintext`() async throws {
    let count = try await connectionCount { address in
      let error = await #expect(throws: DialError.self) {
        try await call(GRPCDialer(security: .plaintext, admits: { _ in true }), address)
      }
      #expect(error?.description.contains("needs TLS") == true)
    }
    #expect(count == 0)
  }

  @Test func `A name matches regardless of case and port, and a wildcard covers one label`() {
    let names = ["a.b.test", "A.B.test.", "a.b.test:443", "x.b.test", "b.test", "x.a.b.test", ""]
    #expect(names.filter { ServerCheck.matches("a.b.test", $0) }[...] == names.prefix(3))
    #expect(names.filter { ServerCheck.matches("*.b.test", $0) }[...] == names.prefix(4))
    #expect(!ServerCheck.matches("*", "test"))
  }
}
