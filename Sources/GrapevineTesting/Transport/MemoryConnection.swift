package import GrapevineTransport

/// Reads and writes one end of an in-memory connection from a task.
///
/// One task at a time may read, and one may write. The end closes when it is released.
package struct MemoryConnection: Sendable {
  private let end: MemoryEnd

  package init(_ end: MemoryEnd) { self.end = end }

  /// Waits for at least one byte; returns nil once the peer has closed and all bytes are read.
  package func read(atMost limit: Int = 65_536) async throws -> [UInt8]? {
    try await attempt { state in
      switch state.read(atMost: limit, by: end.side, { Array($0) }) {
      case .bytes(let bytes): (.done(.success(bytes)), true)
      case .ended: (.done(.success(nil)), false)
      case .wouldBlock: (.wait(until: nil), false)
      case .reset: (.done(.failure(Finding("the peer has reset the stream"))), false)
      }
    }
  }

  /// Writes `bytes` until all are in the buffer or `timeout` expires; returns how many it wrote.
  @discardableResult
  package func write(_ bytes: [UInt8], timeout: Duration? = nil) async throws -> Int {
    let deadline: ContinuousClock.Instant? = timeout.map { .now + $0 }
    var count: Int = 0
    return try await attempt { state in
      guard case .written(let written) = state.write(bytes[count...], from: end.side) else {
        let progress: String = "after \(count) of \(bytes.count) bytes"
        return (.done(.failure(Finding("the peer has closed the stream \(progress)"))), false)
      }
      count += written
      let isOver: Bool = count == bytes.count || deadline.map { $0 <= .now } == true
      return (isOver ? .done(.success(count)) : .wait(until: deadline), written > 0)
    }
  }

  func finishWriting() throws { try end.finishWriting() }

  /// Closes both directions; the peer can still read the buffered bytes.
  func close() { end.close() }

  private typealias Step<Success> = MemoryMonitor<MemoryPipe.State>.Attempt<
    Result<Success, Finding>
  >

  /// Repeats `body` after each change of the connection, until it has a result.
  private func attempt<Success>(
    _ body: (inout MemoryPipe.State) -> (Step<Success>, hasChanged: Bool)
  ) async throws -> Success {
    let result: Result<Success, Finding>? = await end.pipe.attempt { state in
      guard state.isClosed(end.side) else { return body(&state) }
      return (.done(.failure(Finding("this end of the stream is closed"))), false)
    }
    guard let result else { throw CancellationError() }
    return try result.get()
  }
}
