/// The severity of a log record.
public enum LogLevel: Int, Sendable, Hashable, CaseIterable {
  /// Details for debugging the library.
  case debug
  /// Normal operation.
  case info
  /// Something an operator should know about; the node copes with it.
  case warning
  /// Something an operator has to fix.
  case error
}

extension LogLevel: Comparable {
  /// Returns whether the first level is less severe than the second.
  public static func < (first: LogLevel, second: LogLevel) -> Bool {
    first.rawValue < second.rawValue
  }
}

extension LogLevel: CustomStringConvertible {
  /// The level's name in lower case.
  public var description: String {
    switch self {
    case .debug: "debug"
    case .info: "info"
    case .warning: "warning"
    case .error: "error"
    }
  }
}

/// A message in a node's log.
public struct LogRecord: Sendable, Hashable {
  /// The severity.
  public let level: LogLevel
  /// The name of the node that wrote the record.
  public let node: String
  /// A fixed text for each kind of event, so that you can search for it.
  public let message: String
  /// The details, such as the member that the record is about.
  public let fields: [Field]

  /// A named value of a record.
  public struct Field: Sendable, Hashable {
    /// The field's name, such as `address`.
    public let name: String
    /// The field's value as text.
    public let value: String

    /// Creates a field, for tests of a sink.
    public init(name: String, value: String) {
      self.name = name
      self.value = value
    }
  }

  /// Creates a record, for tests of a sink.
  public init(level: LogLevel, node: String, message: String, fields: [Field] = []) {
    self.level = level
    self.node = node
    self.message = message
    self.fields = fields
  }
}

extension LogRecord: CustomStringConvertible {
  /// The record on one line: `warning web-1: member is down member=web-2#7`.
  public var description: String {
    fields.reduce("\(level) \(node): \(message)") { "\($0) \($1.name)=\($1.value)" }
  }
}

/// A destination for a node's log records.
///
/// By default warnings and errors go to standard error, through a ``StandardErrorSink``. The trait
/// `SwiftLog` adds a sink for swift-log.
///
/// Control characters, which another member's name or keys may contain, arrive escaped: `\n`,
/// `\u{1b}`.
///
/// The sink gets one record at a time, in order and outside all locks. The sinks of a ``Node/Loop``
/// share a thread, so a slow sink delays other sinks, but neither watchers nor gossip. Up to 1,000
/// records are queued. Further records are dropped, and a separate record reports how many.
public protocol LogSink: Sendable {
  /// The lowest level that the sink receives; read once, when the node starts.
  var minimumLevel: LogLevel { get }
  /// Handles one record.
  func log(_ record: LogRecord)
}

extension LogSink {
  /// The default minimum level, ``LogLevel/info``.
  public var minimumLevel: LogLevel { .info }
}
