import TestSupport
import GrapevineTrials
import Glibc
import GrapevineSimulation
import Testing

/// The seeds to run: 1 to 4 (only 1 in a debug build), or `CASES` seeds starting at `SEED`.
private let seeds: Range<UInt64> = {
  func number(_ name: String) -> UInt64? {
    getenv(name).flatMap { UInt64(String(cString: $0)) }
  }
  let first = number("SEED") ?? 1
  return first..<(first + (number("CASES") ?? Scale.pick(1, usual: 4, full: 4)))
}()

@Suite(.computing) struct LockGrantTrialTests {
  @Test(arguments: seeds)
  func `no lock ever has two holders under crashes and packet loss`(seed: UInt64) throws {
    var trial = LockGrantTrial(.init(seed: seed))
    let report = try trial.run()
    #expect(report.sharedGrants == 0 && report.grants > 0)
  }

  @Test(.slow, arguments: seeds)
  func `only one node gets a lock that many claim at the same time`(seed: UInt64) throws {
    var trial = LockGrantTrial(.init(seed: seed, isContended: true))
    let report = try trial.run()
    #expect(report.sharedGrants == 0 && report.grants > 0)
  }

  /// With seed 409, a holder is paused when the partition heals.
  @Test(arguments: Array(seeds) + [409])
  func `each lock settles on one holder after a partition heals`(seed: UInt64) throws {
    var trial = LockGrantTrial(.init(seed: seed, hasSplits: true))
    let report = try trial.run()
    #expect(report.settledAfter <= LockGrantTrial.settlingLimit)
  }
}
