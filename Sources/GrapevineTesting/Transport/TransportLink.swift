import Grapevine
import GrapevineTransport

/// Opens streams over the transport under test, acting as the nodes at both ends.
struct TransportLink: Sendable {
  let dialer: any StreamDialer
  let address: Endpoint
  let acceptor: TestAcceptor

  /// Starts dialing and writes the first byte, because the dialing node always sends first.
  func dial() async -> (client: MemoryConnection, dial: Task<Void, any Error>) {
    let bridge = StreamBridge(nodeIs: .opener, addresses: nil)
    let client = MemoryConnection(of: bridge, as: .opener)
    _ = try? await client.write([0])
    return (client, Task { try await bridge.dial(address, with: dialer) })
  }

  /// Opens a stream, and waits until its first byte has arrived.
  func open() async throws -> (
    client: MemoryConnection, server: MemoryConnection, dial: Task<Void, any Error>
  ) {
    let (client, dial) = await dial()
    let server = try await withThrowingTaskGroup(of: MemoryConnection?.self) { group in
      group.addTask { await acceptor.arrivals.first { _ in true } }
      group.addTask {
        _ = try await client.read()
        try await dial.value
        return nil
      }
      defer { group.cancelAll() }
      return try await group.next() ?? nil
    }
    guard let server else { throw Finding("the dial returned, and no stream came") }
    try await server.expect([0])
    return (client, server, dial)
  }
}

/// A violation of a transport rule.
struct Finding: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

extension MemoryConnection {
  /// Creates a node's end of a stream.
  init(of bridge: StreamBridge, as side: MemoryPipe.Side) {
    bridge.pipe.enqueue(capacity: StreamBridge.capacity)
    self.init(MemoryEnd(bridge.pipe, side))
  }

  /// Reads from the stream, and throws unless the data equals `bytes`.
  func expect(_ bytes: [UInt8]) async throws {
    var rest = bytes[...]
    while !rest.isEmpty {
      let progress = "after \(rest.startIndex) of \(bytes.count) bytes"
      guard let chunk = try await read(atMost: rest.count) else {
        throw Finding("the stream ended \(progress)")
      }
      guard chunk == Array(rest.prefix(chunk.count)) else {
        throw Finding("wrong bytes came \(progress)")
      }
      rest.removeFirst(chunk.count)
    }
  }

  /// Reads from the stream, and throws unless it has ended.
  func expectEnd() async throws {
    guard let chunk = try await read() else { return }
    throw Finding("\(chunk.count) bytes came that nobody wrote")
  }
}

/// Accepts streams as a node does, and passes their ends to the checks.
struct TestAcceptor: StreamAcceptor {
  let arrivals: AsyncStream<MemoryConnection>
  private let continuation: AsyncStream<MemoryConnection>.Continuation

  init() {
    (arrivals, continuation) = AsyncStream.makeStream()
  }

  func accept(_ stream: ByteStream, from source: Endpoint?) async throws {
    let bridge = StreamBridge(nodeIs: .acceptor, addresses: nil)
    continuation.yield(MemoryConnection(of: bridge, as: .acceptor))
    try await bridge.accept(stream)
  }
}
