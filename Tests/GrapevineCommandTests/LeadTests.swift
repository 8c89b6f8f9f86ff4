import Grapevine
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import GrapevineCommand
@testable import GrapevineCommandLine

/// Tests the parts of `grapevine lead`; the scripts in `Tests/Scenes` run the whole command.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct LeadTests {
  private func run(_ script: String, lease: Duration, endsEarly: Bool = false) async throws
    -> ChildCommand.Outcome
  {
    let (renewals, continuation) = AsyncStream<Instant>.makeStream()
    defer { continuation.finish() }
    if endsEarly { continuation.finish() }
    var command = ChildCommand(
      commandLine: ["sh", "-c", Argument(script)],
      stopTimeout: .seconds(600)
    )
    command.lease = ChildCommand.Lease(
      end: MonotonicClock.now() + lease,
      stopPeriod: .milliseconds(50),
      renewals: renewals
    )
    return try await command.run(input: [], outputLimit: 100)
  }

  @Test func `a job that exits during its lease has not lost it`() async throws {
    let outcome = try await run("exit 143", lease: .seconds(600))
    #expect(outcome.status == 143 && !outcome.hasLostLease)
  }

  @Test(arguments: ["", "exit 0"])
  func `the end of the lease stops a job, however it handles SIGTERM`(trap: String) async throws {
    let outcome = try await run("trap '\(trap)' TERM; sleep 600 & wait", lease: .milliseconds(200))
    #expect(outcome.hasLostLease)
  }

  @Test func `a lost lock ends the lease early`() async throws {
    let outcome = try await run("sleep 600", lease: .seconds(600), endsEarly: true)
    #expect(outcome.hasLostLease)
  }

  @Test func `a job doesn't start after its lease has ended`() async throws {
    let outcome = try await run("echo started", lease: .zero)
    #expect(outcome.hasLostLease && outcome.output.isEmpty)
  }

  @Test func `the options accept their limits`() throws {
    let options = try CommandOptions(["--majority-of=64", "--minority-wait=0s"], of: .lead)
    #expect(options.majoritySize == 64 && options.node.configuration.gossip.minorityWait == .zero)
  }

  @Test(arguments: [false, true])
  func `only records about the election are printed, with escapes`(isJSON: Bool) throws {
    let log = ElectionLog(election: "a", isJSON: isJSON)
    let fields = ["ring", "reason"].map { LogRecord.Field(name: $0, value: "b\u{1b}") }
    let record = LogRecord(level: .warning, node: "c", message: "lost", fields: fields)
    let line = try #require(log.line(for: record))
    #expect(line.contains(isJSON ? #""reason": "b\u001b""# : #"warning: lost; reason: b\u{1b}"#))
    #expect(log.line(for: LogRecord(level: .info, node: "c", message: "joined")) == nil)
  }

  @Test func `locks and status show a missing majority, its mistakes and a minority`() {
    let majority: JSON = [
      "ring": "a", "state": "missing", "majorityOf": 3, "votes": 1, "needed": 2,
      "mistakes": JSON.array([["reason": "b\u{1b}", "fix": "c"]]),
    ]
    let answer: JSON = ["connectivity": "minority", "majorities": JSON.array([majority])]
    for lines in [AnswerText.locks(answer, listsAll: false), AnswerText.status(answer)] {
      #expect(lines.contains { $0.hasPrefix("IN A MINORITY") })
      #expect(lines.contains("ring a: NO MAJORITY (1 of 3 votes, 2 needed)"))
      #expect(lines.last == #"ring a: WARNING: b\u{1b}; c"#)
    }
  }
}
