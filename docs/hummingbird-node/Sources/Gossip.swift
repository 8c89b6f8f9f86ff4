import AsyncAlgorithms
import AsyncHTTPClient
import Grapevine
import Hummingbird

// async-http-client 1.37 traps if an HTTP/2 response ends before its request does. So a response
// consists of pieces with a length of two bytes in front, and an empty piece ends the stream.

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
    var unread = ByteBuffer()
    for try await buffer in response.body {
      unread.writeImmutableBuffer(buffer)
      while let piece = unread.readLengthPrefixedSlice(as: UInt16.self) {
        guard piece.readableBytes > 0 else { return }
        try await stream.write(Array(piece.readableBytesView))
      }
      unread.discardReadBytes()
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
        // `accept` cancels its read, after which Hummingbird would drop the unsent end of the
        // response. So another task reads the request, until the client has ended it.
        let incoming = AsyncThrowingChannel<[UInt8], any Error>()
        async let reading: Void = {
          defer { incoming.finish() }
          for try await buffer in request.body {
            await incoming.send(Array(buffer.readableBytesView))
          }
        }()
        let stream = ByteStream(reading: incoming) { try await writer.write(pieces(of: $0)) }
        try await node.accept(stream, from: nil)
        incoming.finish()
        try await writer.write(ByteBuffer(integer: UInt16(0)))
        try await reading
        try await writer.finish(nil)
      }
      return Response(status: .ok, body: body)
    }
  }
}

private func pieces(of bytes: [UInt8]) -> ByteBuffer {
  var buffer = ByteBuffer()
  for start in stride(from: 0, to: bytes.count, by: Int(UInt16.max)) {
    let piece = bytes[start...].prefix(Int(UInt16.max))
    buffer.writeInteger(UInt16(piece.count))
    buffer.writeBytes(piece)
  }
  return buffer
}
