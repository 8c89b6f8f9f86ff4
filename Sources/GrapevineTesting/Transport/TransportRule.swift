import Grapevine

/// A requirement that a node has of a transport, together with its check.
struct TransportRule: Sendable {
  let text: String
  let check: @Sendable (TransportLink) async throws -> Void

  /// The maximum number of unread bytes that a transport may buffer.
  private static let bufferLimit = 64 << 20
  /// A payload that exceeds the default request body limit of common proxies and servers.
  private static let largePayload = Array(repeatElement(UInt8(0)..<251, count: 8_400).joined())

  /// The rules for a running server.
  static let all = [
    TransportRule(text: "each byte arrives at once, in both directions") { link in
      let (client, server, _) = try await link.open()
      try await pingPong(client, server)
    },
    TransportRule(text: "the server gets all bytes in order, and then the end") { link in
      let (client, server, dial) = try await link.open()
      try await sendAll(from: client, to: server)
      server.close()
      try await dial.value
    },
    TransportRule(text: "the client gets all bytes in order, and then the dial returns") { link in
      let (client, server, _) = try await link.open()
      try await sendAll(from: server, to: client)
    },
    TransportRule(text: "a cancelled dial returns, and its stream ends at the server") { link in
      let (client, server, dial) = try await link.open()
      try await pingPong(client, server)
      client.close()
      _ = await dial.result
      try await server.expectEnd()
    },
    TransportRule(text: "a reader that stalls stops its writer, and no other stream") { link in
      let (client, server, dial) = try await link.open()
      async let upstream: Void = writeUntilBlocked(client)
      try await writeUntilBlocked(server)
      try await upstream
      let (otherClient, otherServer, _) = try await link.open()
      try await pingPong(otherClient, otherServer)
      client.close()
      _ = await dial.result
      server.close()
    },
  ]

  /// The rule for a server that has stopped.
  static let stoppedServer = TransportRule(text: "a dial throws if no server listens") { link in
    let (client, dial) = await link.dial()
    defer { client.close() }
    if case .success = await dial.result { throw Finding("it returned") }
  }

  private static func pingPong(_ client: MemoryConnection, _ server: MemoryConnection) async throws
  {
    for byte in UInt8(1)...10 {
      for (writer, reader) in [(server, client), (client, server)] {
        try await writer.write([byte])
        try await reader.expect([byte])
      }
    }
  }

  private static func sendAll(from writer: MemoryConnection, to reader: MemoryConnection)
    async throws
  {
    try await withThrowingTaskGroup { group in
      group.addTask {
        // Ignore write errors: the reader reports where the stream broke.
        _ = try? await writer.write(largePayload)
        try? writer.finishWriting()
      }
      try await reader.expect(largePayload)
      try await reader.expectEnd()
    }
  }

  /// Writes until the transport has accepted no bytes for two seconds.
  private static func writeUntilBlocked(_ writer: MemoryConnection) async throws {
    let chunk = [UInt8](repeating: 0, count: StreamBridge.capacity)
    for _ in 0..<bufferLimit / chunk.count {
      if try await writer.write(chunk, timeout: .seconds(2)) == 0 { return }
    }
    throw Finding("it took \(bufferLimit >> 20) MiB that nobody read")
  }
}
