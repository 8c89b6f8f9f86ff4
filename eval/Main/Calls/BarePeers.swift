internal import GrapevineTransport

/// Two peers on bare TCP connections, with a thread and a task for each message that arrives.
final class BarePeers: Sendable {
  private let sockets: [PlainSocket]
  private let arrivals: Arrivals = Arrivals()
  private let wantsReply: Locked<Bool> = Locked(false)

  init() throws {
    let listener = try PlainSocket.listen()
    let pairs = try (0..<2).map { _ in
      (near: try PlainSocket.connect(port: listener.port), far: try listener.accept())
    }
    sockets = pairs.map(\.near)
    for (near, far) in pairs {
      for socket in [near, far] { socket.removeTimeout() }
      try NativeThread.start(name: "far") { [self] in
        while let message = try? far.next() {
          Task {
            if wantsReply.withLock({ $0 }) { try far.post([message[0]]) } else { arrivals.add() }
          }
        }
      }
      try NativeThread.start(name: "near") { [arrivals] in
        while (try? near.next()) != nil { arrivals.add() }
      }
    }
  }

  /// Returns when `count` peers have the bytes.
  func deliver(_ bytes: [UInt8], to count: Int) async throws {
    try await send(bytes, to: count, wantsReply: false)
  }

  /// Returns when `count` peers have acknowledged the bytes.
  func call(_ bytes: [UInt8], to count: Int) async throws {
    try await send(bytes, to: count, wantsReply: true)
  }

  private func send(_ bytes: [UInt8], to count: Int, wantsReply: Bool) async throws {
    self.wantsReply.withLock { $0 = wantsReply }
    for socket in sockets.prefix(count) { try socket.post(bytes) }
    await arrivals.take(count)
  }
}

/// Counts events for one task that waits for them.
final class Arrivals: Sendable {
  private let (stream, continuation) = AsyncStream.makeStream(of: Void.self)

  func add() { continuation.yield() }

  func take(_ count: Int) async { for await _ in stream.prefix(count) {} }
}
