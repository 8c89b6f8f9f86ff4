#if SwiftLog
  public import Grapevine
  public import Logging

  /// A log sink that passes a node's records to a swift-log `Logger`.
  ///
  /// ```swift
  /// configuration.logSink = SwiftLogSink(Logger(label: "cluster"))
  /// ```
  ///
  /// Each kind of record has a constant message, so you can search for it. The variable parts are
  /// metadata: the record's fields, and the node's name as `node`.
  public struct SwiftLogSink: LogSink {
    private let logger: Logger

    /// Creates a sink for `logger`.
    ///
    /// The node reads the logger's level once, when it starts, and produces no records below it.
    public init(_ logger: Logger) {
      self.logger = logger
    }

    /// The lowest level that the logger accepts.
    public var minimumLevel: LogLevel {
      switch logger.logLevel {
      case .trace, .debug: .debug
      case .info: .info
      case .notice, .warning: .warning
      case .error, .critical: .error
      }
    }

    /// Logs the record at the level with the same name.
    public func log(_ record: LogRecord) {
      var metadata: Logger.Metadata = ["node": .string(record.node)]
      for field in record.fields { metadata[field.name] = .string(field.value) }
      logger.log(
        level: Logger.Level(record.level),
        "\(record.message)",
        metadata: metadata,
        source: "Grapevine"
      )
    }
  }

  extension Logger.Level {
    fileprivate init(_ level: LogLevel) {
      switch level {
      case .debug: self = .debug
      case .info: self = .info
      case .warning: self = .warning
      case .error: self = .error
      }
    }
  }
#endif
