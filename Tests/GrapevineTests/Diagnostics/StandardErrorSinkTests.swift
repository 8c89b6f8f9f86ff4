import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// A pipe that takes the place of standard error.
private final class LogPipe {
  let writing: CInt
  private let reading: CInt

  init() {
    var ends: (reading: CInt, writing: CInt) = (-1, -1)
    withUnsafeMutablePointer(to: &ends) { pointer in
      pointer.withMemoryRebound(to: CInt.self, capacity: 2) { precondition(pipe($0) == 0) }
    }
    reading = ends.reading
    writing = ends.writing
    _ = fcntl(reading, F_SETFL, O_NONBLOCK)
  }

  deinit {
    close(writing)
    close(reading)
  }

  /// What was written since the last call.
  func text() -> String {
    var buffer = [UInt8](repeating: 0, count: 65_536)
    let count = read(reading, &buffer, buffer.count)
    return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
  }

  /// Writes until the pipe is full.
  func fill() {
    let bytes = [UInt8](repeating: 0, count: 4_096)
    _ = fcntl(writing, F_SETFL, O_NONBLOCK)
    while write(writing, bytes, bytes.count) > 0 {}
    _ = fcntl(writing, F_SETFL, 0)
  }
}

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct StandardErrorSinkTests {
  /// Returns the sink's output for records logged just after midnight on February 29, 2020.
  private func written(_ records: LogRecord...) -> String {
    let pipe = LogPipe()
    let sink = StandardErrorSink(minimumLevel: .info, descriptor: pipe.writing)
    for record in records {
      sink.log(record, at: LogTime(millisecondsSince1970: 1_582_934_400_007))
    }
    return pipe.text()
  }

  @Test func `A record is a line that begins with its time`() {
    let first = LogRecord(
      level: .warning,
      node: "web-1",
      message: "member is down",
      fields: [.init(name: "member", value: "web-2#7")]
    )
    let second = LogRecord(level: .info, node: "é", message: "closed")
    let time = "2020-02-29T00:00:00.007Z"
    #expect(
      written(first, second)
        == "\(time) warning web-1: member is down member=web-2#7\n\(time) info é: closed\n"
    )
  }

  @Test(arguments: [
    (0, "1970-01-01T00:00:00.000Z"), (951_827_696_789, "2000-02-29T12:34:56.789Z"),
    (4_102_444_799_999, "2099-12-31T23:59:59.999Z"),
  ])
  func `The time is in UTC`(_ milliseconds: UInt64, _ text: String) {
    #expect(LogTime(millisecondsSince1970: milliseconds).description == text)
  }

  @Test func `A line has the time of its event even if a watcher delayed the write`() async throws {
    let pipe = LogPipe()
    defer { withExtendedLifetime(pipe) {} }
    let gate = Gate()
    let a = try makeNode("a") {
      $0.logSink = StandardErrorSink(minimumLevel: .info, descriptor: pipe.writing)
    }
    a.watch(.joined) { _ in gate.pass() }
    let others = try ["b", "c"].map { try makeNode($0) }
    try await others[0].join([a.address.description])
    try await eventually("the watcher sleeps") { gate.hasVisitor }
    try await others[1].join([a.address.description])
    try await eventually("c is there") { a.member(named: "c")?.isLive == true }
    let time = LogTime.now().description
    try await eventually("time passes") { LogTime.now().description > time }
    gate.open()
    a.close()
    var text = ""
    try await eventually("all is written") {
      text += pipe.text()
      return text.hasSuffix(" info a: closed\n")
    }
    let line = try #require(text.split(separator: "\n").first { $0.contains(" member=c#") })
    #expect(String(line.prefix(time.count)) <= time)
  }

  @Test func `Control characters from peers are escaped in log lines`() {
    let field = LogRecord.Field(
      name: "key",
      value: "a\nerror web-1: \u{1b}[2J\u{9b}\u{202e}\u{2028}"
    )
    let record = LogRecord(level: .info, node: "b\r", message: "key set", fields: [field])
    #expect(
      written(record).hasSuffix(
        #" info b\r: key set key=a\nerror web-1: \u{1b}[2J\u{9b}\u{202e}\u{2028}"# + "\n"
      )
    )
  }

  @Test func `The minimum level is info by default`() {
    #expect(StandardErrorSink().minimumLevel == .info)
    #expect(StandardErrorSink(minimumLevel: .debug).minimumLevel == .debug)
  }

  @Test func `Writing to a closed descriptor or pipe drops the line without a crash`() async {
    await #expect(processExitsWith: .success) {
      signal(SIGPIPE, SIG_DFL)
      var ends: [CInt] = [-1, -1]
      try #require(pipe(&ends) == 0)
      close(ends[0])
      for descriptor in [.max, ends[1]] {
        StandardErrorSink(minimumLevel: .info, descriptor: descriptor)
          .log(LogRecord(level: .info, node: "a", message: "closed"))
      }
    }
  }

  @Test func `A full pipe blocks the sink only briefly, and the line is dropped`() async throws {
    let pipe = LogPipe()
    defer { withExtendedLifetime(pipe) {} }
    pipe.fill()
    let sink = StandardErrorSink(minimumLevel: .info, descriptor: pipe.writing)
    let isOver = Locked(false)
    try NativeThread.start(name: "logging") {
      sink.log(LogRecord(level: .info, node: "a", message: "closed"))
      isOver.withLock { $0 = true }
    }
    try await eventually("the line is lost") { isOver.withLock { $0 } }
    while case let text = pipe.text(), !text.isEmpty { #expect(!text.contains("closed")) }
    sink.log(LogRecord(level: .info, node: "a", message: "later"))
    #expect(pipe.text().hasSuffix(" info a: later\n"))
  }
}
