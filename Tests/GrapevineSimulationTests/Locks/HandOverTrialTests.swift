import TestSupport
import GrapevineTrials
import GrapevineSimulation
import Testing

@Suite(.computing) struct HandOverTrialTests {
  @Test(.slow, arguments: [false, true])
  func `a hand-over trial passes, and the same seed gives the same report`(usesMajority: Bool)
    throws
  {
    let reports = try (0..<2).map { _ in
      try HandOverTrial(seed: 3, usesMajority: usesMajority, episodeCount: 1).run()
    }
    #expect(reports[0] == reports[1] && reports[0].episodes == 1 && reports[0].starts > 0)
  }
}
