import TestSupport
import GrapevineTrials
import GrapevineSimulation
import Testing

@Suite(.computing) struct HandOverTrialTests {
  @Test func `a hand-over trial passes, and the same seed gives the same report`() throws {
    let reports = try (0..<2).map { _ in try HandOverTrial(seed: 3, episodeCount: 1).run() }
    #expect(reports[0] == reports[1] && reports[0].episodes == 1 && reports[0].starts > 0)
  }
}
