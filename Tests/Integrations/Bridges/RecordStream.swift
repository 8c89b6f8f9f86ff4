import Grapevine

/// A log sink that streams warnings and errors, so that a test can wait for them.
struct RecordStream: LogSink {
  /// The logged records, in order.
  let records: AsyncStream<LogRecord>
  private let keeper: AsyncStream<LogRecord>.Continuation

  /// Creates an empty log.
  init() {
    (records, keeper) = AsyncStream.makeStream()
  }

  /// The sink ignores records below the warning level.
  var minimumLevel: LogLevel { .warning }

  /// Adds the record to the stream.
  func log(_ record: LogRecord) {
    keeper.yield(record)
  }
}
