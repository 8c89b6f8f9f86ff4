/// Answers checkups: tests this node's paths, and then hands out its report in pages.
struct Reporter: Sendable {
  var test: PathTest?
  /// The node's problems, which the driver supplies while a test runs.
  var problems: [Problem] = []
  var missingNames: [String] = []
  var pausedAt: Instant?
  private var report: [UInt8] = []
  private var edition: UInt8 = 0
  private var restsUntil: Instant = .zero
  /// The latest checkups, and whether each waits for the running test.
  private var checkups: [(number: SequenceNumber, isWaiting: Bool)] = []

  private static var checkupLimit: Int { 16 }
  /// The pause between two tests, so that no peer can cause a flood.
  private static var rest: TimeAmount { .milliseconds(250) }
  /// How many problems of one kind a report lists.
  private static var kindLimit: Int { 8 }

  /// Returns a page; a new checkup starts a test.
  mutating func page(_ index: UInt8, for checkup: SequenceNumber, _ node: inout LocalNode)
    -> ReportPage
  {
    if !checkups.contains(where: { $0.number == checkup }) {
      if test == nil { test = PathTest(at: restsUntil, &node) }
      checkups = checkups.suffix(Self.checkupLimit - 1) + [(checkup, true)]
    }
    guard !checkups.contains(where: { $0 == (checkup, true) }) else { return .pending }
    let size = ReportPage.sizeLimit
    return ReportPage(
      edition: edition,
      index: index,
      count: UInt8((report.count + size - 1) / size),
      content: Array(report.dropFirst(Int(index) * size).prefix(size))
    )
  }

  mutating func advance(_ node: inout LocalNode) {
    guard node.clock >= test?.nextDue ?? .never, test?.advance(&node) == true else { return }
    var report = MemberReport()
    report.intervalMilliseconds = node.interval.wholeMilliseconds
    report.usesOnlyStreams = node.configuration.sendsOverConnections
    report.wasPaused = pausedAt.map { node.clock.since($0) < Checkup.timeLimit } == true
    report.zone = node.configuration.zone ?? ""
    report.sealing = node.members.state(node.slot).find(ReservedKeys.sealing)?.entry.text ?? ""
    report.missingNames = Array(exchange(&missingNames, with: []).prefix(MemberReport.missingLimit))
    report.paths = test.take()?.paths ?? []
    for problem in exchange(&problems, with: []) where !Diagnosis.tested.contains(problem.kind) {
      if report.problems.count(where: { $0.kind == problem.kind }) < Self.kindLimit {
        report.problems.append(problem)
      } else {
        report.omittedCount += 1
      }
    }
    (self.report, edition) = (report.bytes, edition &+ 1)
    checkups = checkups.map { ($0.number, false) }
    restsUntil = node.clock.advanced(by: Self.rest)
  }
}

extension ReportPage {
  static var pending: ReportPage { ReportPage(edition: 0, index: 0, count: 0, content: []) }
}
