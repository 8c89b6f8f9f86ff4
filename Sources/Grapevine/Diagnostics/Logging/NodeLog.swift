import GrapevineCore
import GrapevineTransport

/// Queues a node's log records for its sink, and keeps the list of its problems.
///
/// The queue is bounded, and the log thread drains it. Records can be added from any thread. A
/// caller that adds them under the engine's lock must call `wake` after unlocking.
final class NodeLog: Sendable {
  /// The maximum number of records queued for the sink.
  private static var limit: Int { 1_000 }

  private let minimumLevel: LogLevel
  private let node: String
  private let records: Locked<BoundedQueue<Entry>>
  private let delivery: Delivery?
  let problems: ProblemBoard = ProblemBoard()

  /// A record with its creation time, since a slow sink may delay the record's delivery.
  private struct Entry {
    let record: LogRecord
    let time = LogTime.now()
  }

  init(sink: (any LogSink)?, node: String, thread: LogThread) {
    minimumLevel = sink?.minimumLevel ?? .error
    self.node = node
    let records = Locked(BoundedQueue<Entry>(limit: Self.limit))
    self.records = records
    delivery = sink.map { sink in
      Delivery(thread: thread, hasPending: { records.withLock { $0.hasPending } }) {
        guard let entry = records.withLock({ Self.next(of: &$0, node) }) else { return false }
        let record = entry.record.printable
        if let sink = sink as? StandardErrorSink {
          sink.log(record, at: entry.time)
        } else {
          sink.log(record)
        }
        return true
      }
    }
  }

  /// Whether the sink takes records about keys.
  var wantsEntries: Bool { minimumLevel <= .debug }

  /// Adds a record and wakes the sink; don't call this under the engine's lock.
  func write(
    _ level: LogLevel,
    _ message: @autoclosure () -> String,
    _ fields: @autoclosure () -> KeyValuePairs<String, String>
  ) {
    append(level, message(), fields())
    wake()
  }

  /// Schedules delivery of the queued records to the sink.
  func wake() {
    delivery?.wake()
  }

  /// Logs a failed join; this is the only record written for the failure.
  func write(_ level: LogLevel, _ failure: AddressFailure) {
    write(level, "could not join", ["address": failure.addressText, "reason": failure.reasonText])
  }

  private static func next(
    of records: inout BoundedQueue<Entry>,
    _ node: String
  ) -> Entry? {
    if let entry = records.popFirst() { return entry }
    let missed = records.resetMissed()
    guard missed > 0 else { return nil }
    let field = LogRecord.Field(name: "count", value: "\(missed)")
    let record = LogRecord(
      level: .warning,
      node: node,
      message: "log records were dropped",
      fields: [field]
    )
    return Entry(record: record)
  }

  /// Adds a record without waking the sink.
  func append(
    _ level: LogLevel,
    _ message: @autoclosure () -> String,
    _ fields: @autoclosure () -> KeyValuePairs<String, String>
  ) {
    guard delivery != nil, level >= minimumLevel else { return }
    let named = fields().map { LogRecord.Field(name: $0.key, value: $0.value) }
    let record = LogRecord(level: level, node: node, message: message(), fields: named)
    _ = records.withLock { $0.append(Entry(record: record)) }
  }
}

extension LogRecord {
  /// The record with its control characters escaped, since other members choose names and keys.
  fileprivate var printable: LogRecord {
    let fields = fields.map { Field(name: $0.name, value: $0.value.printable) }
    return LogRecord(level: level, node: node.printable, message: message.printable, fields: fields)
  }
}

extension Node {
  /// Writes a record to the node's log on behalf of an integration module.
  package func writeLog(
    _ level: LogLevel,
    _ message: String,
    _ fields: KeyValuePairs<String, String>
  ) {
    log.write(level, message, fields)
  }
}
