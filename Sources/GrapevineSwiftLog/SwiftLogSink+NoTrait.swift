#if !SwiftLog
  public import Grapevine

  /// A log sink for swift-log; needs the package trait `SwiftLog`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "SwiftLog" where your Package.swift names grapevine: \
      .package(…, traits: ["SwiftLog"])
      """
  )
  public struct SwiftLogSink: LogSink {
    /// A stub that accepts the real initializer's argument.
    public init(_ logger: some Any) {}

    /// Never called.
    public func log(_ record: LogRecord) {}
  }
#endif
