/// Runs both sides of a checkup, and keeps what only operators ask for.
struct Checkups: Sendable {
  var reporter: Reporter = Reporter()
  var releases: Releases = Releases()
  var crashes: Crashes = Crashes()
  /// The running checkup, and the last complete one.
  private var runs: [Checkup] = []
  /// The hosts that were refused since the driver last took this list.
  var strangers: [Stranger] = []
  private(set) var nextDue: Instant = .never

  var lastComplete: Checkup? { runs.first(where: \.isComplete) }
  var runningNumber: SequenceNumber? { runs.first { !$0.isComplete }?.number }

  /// Starts a checkup unless one is running, and returns its number.
  mutating func begin(_ node: inout LocalNode) -> SequenceNumber {
    if let runningNumber { return runningNumber }
    runs.insert(Checkup(&node), at: 0)
    if node.isSuperseded { finish(&node) }
    schedule()
    return runs[0].number
  }

  mutating func advance(_ node: inout LocalNode) -> [InquiryBatch] {
    let isDue = node.clock >= runs.first?.nextDue ?? .never
    let requests = isDue ? runs[0].advance(&reporter, &node) : []
    reporter.advance(&node)
    schedule()
    return requests
  }

  mutating func finish(_ node: inout LocalNode) {
    reporter.test.take()?.end(&node)
    if !runs.isEmpty { runs[0].end() }
    schedule()
  }

  private mutating func schedule() {
    if runs.count > 1, runs[0].isComplete { runs.removeLast() }
    nextDue = min(reporter.test?.nextDue ?? .never, runs.first?.nextDue ?? .never)
  }

  /// Answers a request; only members get a report.
  mutating func page(
    _ index: UInt8,
    for checkup: SequenceNumber,
    of peer: MemberKey,
    _ node: inout LocalNode
  ) -> ReportPage {
    defer { schedule() }
    return node.members.contains(peer) ? reporter.page(index, for: checkup, &node) : .pending
  }

  mutating func handle(
    _ page: ReportPage,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    guard sequence == runningNumber, node.members.contains(peer) else { return }
    runs[0].record(page, from: peer)
    if let report = runs[0].answers[peer]?.report { releases[peer] = report.release }
  }

  mutating func handle(
    _ echo: Echo,
    _ sequence: SequenceNumber,
    from peer: MemberKey,
    _ node: inout LocalNode
  ) {
    if node.members.contains(peer) { releases[peer] = echo.release }
    guard sequence == reporter.test?.sequence else { return }
    reporter.test?.update(pathTo: peer) { $0.carriesLargePackets = true }
  }

  mutating func handleAck(_ ack: Ping) {
    reporter.test?.update(pathTo: ack.target) { $0.ackCount += 1 }
  }

  mutating func handleStreamAnswer(from peer: MemberKey) {
    reporter.test?.update(pathTo: peer) { $0.carriesStreams = true }
  }

  mutating func recordDrop(_ error: MalformedDatagram, from source: Endpoint, isDial: Bool) {
    guard error == .wrongLabel || error == .sealed else { return }
    record(Stranger(source, error.reason, isDial: isDial))
  }

  mutating func record(_ stranger: Stranger) {
    if strangers.count < ProblemList.refusalLimit, !strangers.contains(stranger) {
      strangers.append(stranger)
    }
  }
}

/// A host that was refused for its label, its encryption or its address.
package struct Stranger: Sendable, Hashable {
  package let host: Endpoint
  package let reason: GossipMetrics.DropReason
  /// Whether it has tried to join; packets alone may be meant for a former owner of the address.
  package let isDial: Bool

  init(_ source: Endpoint, _ reason: GossipMetrics.DropReason, isDial: Bool) {
    (host, self.reason, self.isDial) = (source.with(port: 0), reason, isDial)
  }
}
