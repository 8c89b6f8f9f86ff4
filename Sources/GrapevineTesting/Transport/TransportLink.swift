import Grapevine
import GrapevineTransport

/// Opens streams over the transport under test, acting as the nodes at both ends.
struct TransportLink: Sendable {
  let dialer: any StreamDialer
  let address: Endpoint
  let acceptor: TestAcceptor

  /// A node's end of a stream.
  struct End: Sendable {
    let connection: MemoryConnection
    private let end: MemoryEnd

    init(of bridge: StreamBridge, as side: MemoryPipe.Side) {
      bridge.pipe.enqueue(capacity: StreamBridge.capacity)
      end = MemoryEnd(bridge.pipe, side)
      connection = MemoryConnection(end)
    }

    func finishWriting() throws { try end.finishWriting() }
  }

  /// A violation of a transport rule.
  struct Finding: Error, CustomStringConvertible {
    let description: String
  }

  /// Starts dialing and writes the first byte, because the dialing node always sends first.
  func dial() async -> (client: End, dial: Task<Void, any Error>) {
    let bridge = StreamBridge(nodeIs: .opener, addresses: nil)
    let client = End(of: bridge, as: .opener)
    try? await client.connection.write([0])
    return (client, Task { try await bridge.dial(address, with: dialer) })
  }

  /// Opens a stream, and waits until its first byte has arrived.
  func open() async throws -> (client: End, server: End, dial: Task<Void, any Error>) {
    let (client, dial) = await dial()
    let server = try await withThrowingTaskGroup(of: End?.self) { group in
      group.addTask { await acceptor.arrivals.first { _ in true } }
      group.addTask {
        _ = try await client.connection.read()
        try await dial.value
        return nil
      }
      defer { group.cancelAll() }
      return try await group.next() ?? nil
    }
    guard let server else { throw Finding(description: "the dial returned, and no stream came") }
    try await server.expect([0])
    return (client, server, dial)
  }
}

extension TransportLink.End {
  /// Reads from the stream, and throws unless the data equals `bytes`.
  func expect(_ bytes: [UInt8]) async throws {
    var rest = bytes[...]
    while !rest.isEmpty {
      let progress = "after \(rest.startIndex) of \(bytes.count) bytes"
      guard let chunk = try await connection.read(atMost: rest.count) else {
        throw TransportLink.Finding(description: "the stream ended \(progress)")
      }
      guard chunk == Array(rest.prefix(chunk.count)) else {
        throw TransportLink.Finding(description: "wrong bytes came \(progress)")
      }
      rest.removeFirst(chunk.count)
    }
  }

  /// Reads from the stream, and throws unless it has ended.
  func expectEnd() async throws {
    guard let chunk = try await connection.read() else { return }
    throw TransportLink.Finding(description: "\(chunk.count) bytes came that nobody wrote")
  }
}

/// Accepts streams as a node does, and passes their ends to the checks.
struct TestAcceptor: StreamAcceptor {
  let arrivals: AsyncStream<TransportLink.End>
  private let continuation: AsyncStream<TransportLink.End>.Continuation

  init() {
    (arrivals, continuation) = AsyncStream.makeStream()
  }

  func accept(_ stream: ByteStream, from source: Endpoint?) async throws {
    let bridge = StreamBridge(nodeIs: .acceptor, addresses: nil)
    continuation.yield(TransportLink.End(of: bridge, as: .acceptor))
    try await bridge.accept(stream)
  }
}
