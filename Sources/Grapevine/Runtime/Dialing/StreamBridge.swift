import Glibc
package import GrapevineCore
package import GrapevineTransport

/// Bridges an async `ByteStream` to a connection on a node's event loop through a bounded pipe.
package final class StreamBridge: Sendable {
  /// The maximum number of bytes buffered in each direction.
  package static let capacity = 65_536

  private let end: MemoryEnd
  private let nodeClosed = Promise<Void>()
  private let peerResponded = Locked(false)

  package init(nodeIs side: MemoryPipe.Side, addresses: (opener: Endpoint, acceptor: Endpoint)?) {
    let pipe = MemoryPipe(addresses: addresses, capacity: Self.capacity) { [nodeClosed] _, closed in
      if closed == side { nodeClosed.fulfill(()) }
    }
    end = MemoryEnd(pipe, side.other)
    pipe.change { $0.endMeansExit = false }
  }

  package var pipe: MemoryPipe { end.pipe }

  /// Whether the peer has sent any bytes.
  var hasResponse: Bool { peerResponded.withLock { $0 } }

  /// Dials `address` and lets `dialer` transfer the stream's bytes until the stream ends.
  package func dial(_ address: Endpoint, with dialer: any StreamDialer) async throws {
    let stream = ByteStream(reading: AsyncThrowingStream { await self.read() }) { bytes in
      self.peerResponded.withLock { $0 = true }
      guard await self.write(bytes) else { throw CancellationError() }
    }
    guard let dialer = dialer as? any BuiltInDialer else {
      return try await run { try await dialer.dial(address, carrying: stream) }
    }
    pipe.change { $0.refusalCode = ECONNRESET }
    // This ends a connection that never opened.
    defer { pipe.refuse() }
    try await run { try await dialer.dial(address, carrying: stream, report: self.handle) }
  }

  private func handle(_ event: DialEvent) {
    switch event {
    case .opened(let port):
      pipe.change { $0.openerPort = port }
      pipe.enqueue(capacity: Self.capacity)
    case .refused: pipe.change { $0.refusalCode = ECONNREFUSED }
    case .peerExited: pipe.change { $0.endMeansExit = true }
    }
  }

  /// Transfers the bytes of a stream from the program's server until the stream ends.
  package func accept(_ stream: ByteStream) async throws {
    try await run { try await self.exchange(with: stream) }
  }

  /// Runs `body`, and then closes the bridge's end of the pipe.
  ///
  /// `body` is cancelled if the node closes the other end.
  private func run(_ body: @escaping @Sendable () async throws -> Void) async throws {
    defer { end.close() }
    try await withThrowingTaskGroup { group in
      group.addTask { try await body() }
      group.addTask { [nodeClosed] in await nodeClosed.value { nodeClosed.fulfill(()) } }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  /// Copies bytes in both directions until the node has finished writing.
  private func exchange(with stream: ByteStream) async throws {
    try await withThrowingTaskGroup { group in
      group.addTask { [self] in
        for try await bytes in stream { guard await write(bytes) else { break } }
        // This fails only if the node has closed its end.
        try? end.finishWriting()
        return false
      }
      group.addTask { [self] in
        while let bytes = await read() { try await stream.write(bytes) }
        return true
      }
      defer { group.cancelAll() }
      for try await isDone in group where isDone { return }
    }
  }

  /// Waits for the node's next bytes; nil at the end of the stream, or if the task is cancelled.
  private func read() async -> [UInt8]? {
    let bytes: [UInt8]?? = await pipe.attempt { state in
      switch state.read(atMost: Self.capacity, by: end.side, { Array($0) }) {
      case .bytes(let bytes): (.done(bytes), true)
      case .wouldBlock: (.wait(until: nil), false)
      case .ended, .reset: (.done(nil), false)
      }
    }
    return bytes ?? nil
  }

  /// Writes `bytes` to the node; returns false if the node closed its end or the task is cancelled.
  private func write(_ bytes: [UInt8]) async -> Bool {
    var remaining = bytes[...]
    let isWritten: Bool? = await pipe.attempt { state in
      guard case .written(let count) = state.write(remaining, from: end.side) else {
        return (.done(false), false)
      }
      remaining.removeFirst(count)
      return (remaining.isEmpty ? .done(true) : .wait(until: nil), count > 0)
    }
    return isWritten == true
  }
}
