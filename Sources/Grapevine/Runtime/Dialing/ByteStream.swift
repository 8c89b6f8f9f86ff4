/// One end of a two-way stream of bytes: iterate over it to read, and call ``write(_:)`` to write.
///
/// For an outbound stream, the node creates a `ByteStream` and passes it to your ``StreamDialer``.
/// For an inbound stream, you create a `ByteStream` from the request body and the response writer,
/// and pass it to a ``StreamAcceptor``. Use one task to read a stream, and one task to write to it.
public struct ByteStream: AsyncSequence, Sendable {
  private let makeReader: @Sendable () -> any AsyncIteratorProtocol<[UInt8], any Error>
  private let writer: @Sendable ([UInt8]) async throws -> Void

  /// Creates a stream from its two directions.
  ///
  /// - Parameters:
  ///   - incoming: The bytes that the peer sends, in chunks of any size.
  ///   - write: Sends bytes to the peer without buffering. It suspends while the peer isn't
  ///     reading, and must end when its task is cancelled.
  public init<Incoming: AsyncSequence & Sendable>(
    reading incoming: Incoming,
    writing write: @escaping @Sendable ([UInt8]) async throws -> Void
  )
  where
    Incoming.Element == [UInt8], Incoming.Failure == any Error,
    Incoming.AsyncIterator: SendableMetatype
  {
    makeReader = { incoming.makeAsyncIterator() }
    writer = write
  }

  /// Writes `bytes`, suspending while the other end isn't reading.
  ///
  /// - Throws: An error if the stream has ended, or the task is cancelled.
  public func write(_ bytes: [UInt8]) async throws {
    try await writer(bytes)
  }

  /// Creates the iterator that reads the stream.
  public func makeAsyncIterator() -> Iterator { Iterator(reader: makeReader()) }

  /// Reads a ``ByteStream``.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate var reader: any AsyncIteratorProtocol<[UInt8], any Error>

    /// Waits for the next bytes; nil once the other end has sent everything.
    public mutating func next(isolation: isolated (any Actor)?) async throws -> [UInt8]? {
      try await reader.next(isolation: isolation)
    }
  }
}
