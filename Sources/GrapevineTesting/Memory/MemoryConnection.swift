public import GrapevineCore
import GrapevineTransport

/// One end of a connection in memory, with a bounded buffer in each direction.
///
/// Writing waits while the buffer is full, and reading waits while it is empty. The connection
/// closes when it is released.
///
/// Any number of tasks may read and write at the same time. Reads run one at a time, and so do
/// writes, so the bytes of one write stay together.
public final class MemoryConnection: Sendable {
  private let end: MemoryEnd
  private let readers = Locked(MemoryCallQueue())
  private let writers = Locked(MemoryCallQueue())

  init(_ end: MemoryEnd) {
    self.end = end
  }

  /// The number of reads in progress or queued.
  package var readerCount: Int { readers.withLock { $0.count } }

  /// The number of writes in progress or queued.
  package var writerCount: Int { writers.withLock { $0.count } }

  private var pipe: MemoryPipe { end.pipe }
  private var side: MemoryPipe.Side { end.side }
}

extension MemoryConnection {
  /// Creates both ends of a connection without a network.
  ///
  /// - Parameter bufferSize: How many unread bytes each direction holds; 1 or more.
  /// - Returns: The two ends.
  /// - Throws: ``MemoryNetworkError`` with the code `invalidValue` if `bufferSize` is less than 1.
  public static func pipe(
    bufferSize: Int = 1_024
  ) throws(MemoryNetworkError) -> (MemoryConnection, MemoryConnection) {
    try checkBufferSize(bufferSize)
    let pipe = MemoryPipe(addresses: nil, capacity: bufferSize)
    pipe.enqueue(capacity: bufferSize)
    _ = pipe.accept()
    return (
      MemoryConnection(MemoryEnd(pipe, .opener)),
      MemoryConnection(MemoryEnd(pipe, .acceptor))
    )
  }

  static func checkBufferSize(_ size: Int) throws(MemoryNetworkError) {
    guard size < 1 else { return }
    throw MemoryNetworkError(.invalidValue, "a buffer holds 1 byte or more, not \(size)")
  }

  /// The address of this end; nil for a connection without a network.
  public var localAddress: Endpoint? {
    side == .opener ? pipe.addresses?.opener : pipe.addresses?.acceptor
  }

  /// The address of the other end; nil for a connection without a network.
  public var remoteAddress: Endpoint? {
    side == .opener ? pipe.addresses?.acceptor : pipe.addresses?.opener
  }
}

// MARK: Reading

extension MemoryConnection {
  /// Reads the available bytes, waiting until at least one has arrived.
  ///
  /// - Parameters:
  ///   - limit: The maximum number of bytes to read; 1 or more.
  ///   - timeout: How long to wait; nil if only ``readDeadline`` applies.
  /// - Returns: At least one byte; nil once the peer has closed the connection and everything is
  ///   read.
  /// - Throws: ``MemoryNetworkError`` with one of these codes:
  ///   - `invalidValue` if `limit` is less than 1.
  ///   - `closed` if this end is closed.
  ///   - `reset` if the peer has aborted the connection.
  ///   - `deadlineExceeded` if the timeout or the deadline passes.
  ///   - `cancelled` if the task is cancelled.
  public func read(
    atMost limit: Int = 65_536,
    timeout: Duration? = nil
  ) async throws(MemoryNetworkError) -> [UInt8]? {
    guard limit > 0 else {
      throw MemoryNetworkError(.invalidValue, "a read takes 1 byte or more, not \(limit)")
    }
    return try await serialized(in: readers, timeout) { state in
      switch state.read(atMost: limit, by: side, { Array($0) }) {
      case .bytes(let bytes): return (.success(bytes), true)
      case .ended: return (.success(nil), false)
      case .wouldBlock: return (nil, false)
      case .reset:
        let reason = "connection reset: the peer has broken off, and what it said is lost"
        return (.failure(MemoryNetworkError(.reset, reason)), false)
      }
    }
  }

  /// The deadline for all reads, including those in progress; nil for none.
  ///
  /// After the deadline has passed, reads fail immediately until you set another deadline.
  public var readDeadline: ContinuousClock.Instant? {
    get { readers.withLock { $0.deadline } }
    set { pipe.change { _ in readers.withLock { $0.deadline = newValue } } }
  }
}

// MARK: Writing

extension MemoryConnection {
  /// Writes all of `bytes`, and waits until they are in the buffer.
  ///
  /// - Parameters:
  ///   - bytes: What to write.
  ///   - timeout: How long to wait; nil if only ``writeDeadline`` applies.
  /// - Throws: ``MemoryNetworkError``, whose `writtenCount` is the number of bytes written before
  ///   the failure. The error has one of these codes:
  ///   - `closed` if either end is closed.
  ///   - `deadlineExceeded` if the timeout or the deadline passes.
  ///   - `cancelled` if the task is cancelled.
  public func write(
    _ bytes: [UInt8],
    timeout: Duration? = nil
  ) async throws(MemoryNetworkError) {
    var count = 0
    do {
      try await serialized(in: writers, timeout) {
        state -> (Result<Void, MemoryNetworkError>?, hasChanged: Bool) in
        switch state.write(bytes[count...], from: side) {
        case .broken:
          let reason = "connection closed: the peer has closed it and reads no more"
          return (.failure(MemoryNetworkError(.closed, reason)), false)
        case .written(let written):
          count += written
          return (count == bytes.count ? .success(()) : nil, written > 0)
        }
      }
    } catch {
      let progress = "\(error.reason); \(count) of \(bytes.count) bytes were written"
      throw MemoryNetworkError(error.code, progress, writtenCount: count)
    }
  }

  /// The deadline for all writes, including those in progress; nil for none.
  ///
  /// After the deadline has passed, writes fail immediately until you set another deadline.
  public var writeDeadline: ContinuousClock.Instant? {
    get { writers.withLock { $0.deadline } }
    set { pipe.change { _ in writers.withLock { $0.deadline = newValue } } }
  }
}

// MARK: Closing

extension MemoryConnection {
  /// Closes both directions; closing twice is harmless.
  ///
  /// The peer can still read the buffered bytes, and then `read` returns nil. The peer's writes
  /// fail. Reads and writes at this end fail, including those in progress.
  public func close() { end.close() }
}

// MARK: Serializing calls

extension MemoryConnection {
  /// Waits for earlier calls in `queue` to finish, then runs `body` until it returns a result.
  ///
  /// `body` is retried after each change to the connection. Along with its result, `body` returns
  /// whether it changed the connection's state.
  private func serialized<Success>(
    in queue: Locked<MemoryCallQueue>,
    _ timeout: Duration?,
    _ body: (inout MemoryPipe.State) -> (Result<Success, MemoryNetworkError>?, hasChanged: Bool)
  ) async throws(MemoryNetworkError) -> Success {
    let timeLimit = timeout.map { ContinuousClock.now + $0.clamped }
    let ticket = queue.withLock { $0.enter() }
    defer { pipe.change { _ in queue.withLock { $0.leave(ticket) } } }
    let outcome: Result<Success, MemoryNetworkError>? = await pipe.attempt { state in
      guard !state.isClosed(side) else { return (.done(.failure(.closedHere)), false) }
      let (deadline, isFirst) = queue.withLock { queue in
        (queue.deadline.earlier(timeLimit), queue.isFirst(ticket))
      }
      if let deadline, deadline <= .now { return (.done(.failure(.deadlineExceeded)), false) }
      guard isFirst else { return (.wait(until: deadline), false) }
      let (result, hasChanged) = body(&state)
      return (result.map { .done($0) } ?? .wait(until: deadline), hasChanged)
    }
    return try (outcome ?? .failure(.cancelled)).get()
  }
}

extension ContinuousClock.Instant? {
  /// Returns the earlier of two deadlines, where nil means no deadline.
  fileprivate func earlier(_ other: Self) -> Self {
    guard let self, let other else { return self ?? other }
    return Swift.min(self, other)
  }
}
