import TestSupport
import GrapevineCore
import Testing

/// Tests replicas under random histories; `CASES` sets their number and `SEED` the first seed.
@Suite(.computing) struct HistoryTests {
  @Test(.slow) func `random histories converge, and never lose a deletion or revert a key`() {
    check(count: Environment.caseCount(usual: 2_000))
  }

  @Test func `the first few seeds converge too`() { check(count: 24) }

  private func check(count: Int) {
    Mutation.enableFromEnvironment()
    var coverage = HistoryCoverage()
    for index in 0..<count {
      let seed = Environment.firstSeed &+ UInt64(index)
      var history = History(seed: seed)
      do {
        try history.run(stepCount: Self.stepCount(seed))
        coverage = coverage + history.coverage
      } catch {
        let transcript = Transcript()
        var told = History(seed: seed, transcript: transcript)
        try? told.run(stepCount: Self.stepCount(seed))
        for line in transcript.lines { print(line) }
        Issue.record(
          """
          history \(index + 1) of \(count): \(error)
          \(Environment.replay(case: index, filter: "histories"))
          """
        )
        return
      }
    }
    Environment.report("\(count) histories from seed \(Environment.firstSeed): \(coverage)")
    guard count >= 1_000 else { return }
    #expect(coverage.compactions > count && coverage.partials > count && coverage.applied > count)
    #expect(coverage.adoptions > 0 && coverage.gaps > 0 && coverage.refusals > 0)
    #expect(coverage.snapshots > 0 && coverage.snapshotRefusals > 0 && coverage.retentions > 0)
  }

  private static func stepCount(_ seed: UInt64) -> Int { 50 + Int(seed % 4) * 30 }
}
