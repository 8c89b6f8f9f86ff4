import AsyncHTTPClient
import Grapevine
import Hummingbird

/// Opens each stream as a POST request whose body and response flow at the same time.
struct HTTPDialer: StreamDialer {
  let client: HTTPClient

  struct Refusal: Error {
    let status: UInt
  }

  func dial(_ address: Endpoint, carrying stream: ByteStream) async throws {
    var request = HTTPClientRequest(url: "https://\(address)/gossip")
    request.method = .POST
    request.body = .stream(stream.map { ByteBuffer(bytes: $0) }, length: .unknown)
    let response = try await client.execute(request, deadline: .distantFuture)
    guard response.status == .ok else { throw Refusal(status: response.status.code) }
    for try await buffer in response.body {
      try await stream.write(Array(buffer.readableBytesView))
    }
  }
}

extension Router {
  /// Passes the requests of an `HTTPDialer` to a node.
  func addGossip(for node: some StreamAcceptor) {
    post("gossip") { request, _ in
      let body = ResponseBody { writer in
        // Only one task writes, and it ends before `accept` returns.
        nonisolated(unsafe) var writer = writer
        let incoming = request.body.map { Array($0.readableBytesView) }
        let stream = ByteStream(reading: incoming) { try await writer.write(ByteBuffer(bytes: $0)) }
        try await node.accept(stream, from: nil)
        try await writer.finish(nil)
      }
      return Response(status: .ok, body: body)
    }
  }
}
