import Grapevine
import GrapevineSwiftLog
import InMemoryLogging
import Logging
import Testing

/// Tests of forwarding a node's log records to swift-log.
@Suite(.timeLimit(.minutes(1))) struct SwiftLogSinkTests {
  private let handler = InMemoryLogHandler()

  private func makeSink(_ level: Logger.Level) -> SwiftLogSink {
    var logger = Logger(label: "cluster") { _ in handler }
    logger.logLevel = level
    return SwiftLogSink(logger)
  }

  @Test func `a node's records reach the logger with their fields as metadata`() async throws {
    var configuration = quickConfiguration("a")
    configuration.logSink = makeSink(.debug)
    let a = try Node(configuration)
    defer { a.close() }
    let b = try Node(quickConfiguration("b"))
    defer { b.close() }
    try await b.join([a.address.description])
    try b.set("role", "web")
    #expect(try await holds { handler.entries.contains { $0.message == "key set" } })
    let joined = try #require(handler.entries.first { $0.message == "member joined" })
    #expect(joined.level == .info)
    #expect(joined.metadata == ["node": "a", "member": "\(b.id)"])
    let keySet = try #require(handler.entries.first { $0.message == "key set" })
    #expect(keySet.level == .debug)
    #expect(keySet.metadata == ["node": "a", "member": "\(b.id)", "key": "role"])
  }

  @Test(arguments: zip(LogLevel.allCases, [Logger.Level.debug, .info, .warning, .error]))
  func `each level maps to the matching swift-log level`(level: LogLevel, expected: Logger.Level) {
    let field = LogRecord.Field(name: "count", value: "7")
    makeSink(.trace).log(LogRecord(level: level, node: "a", message: "it", fields: [field]))
    let metadata: Logger.Metadata = ["node": "a", "count": "7"]
    #expect(handler.entries == [.init(level: expected, message: "it", metadata: metadata)])
  }

  @Test(arguments: Logger.Level.allCases)
  func `the sink's minimum level follows the logger's level`(level: Logger.Level) {
    let sink = makeSink(level)
    // The logger would have discarded everything below the sink's minimum level.
    for lower in LogLevel.allCases where lower < sink.minimumLevel {
      sink.log(LogRecord(level: lower, node: "a", message: "it"))
    }
    #expect(handler.entries == [])
    sink.log(LogRecord(level: sink.minimumLevel, node: "a", message: "it"))
    #expect(handler.entries.count == (level == .critical ? 0 : 1))
  }
}
