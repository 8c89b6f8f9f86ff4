import TestSupport
import Testing

@testable import EvalScenarios

/// Tests that the model of kite's failure detector matches kite's documented behavior.
@Suite(.computing, .timeLimit(.minutes(15))) struct DirectContactModelTests {
  /// Returns one model per seed, each run for `rounds` rounds.
  private func models(_ nodes: Int, _ seeds: Range<UInt64>, rounds: Int) -> [DirectContactModel] {
    seeds.map { seed in
      var model = DirectContactModel(nodes: nodes, seed: seed)
      model.run(rounds: rounds)
      return model
    }
  }

  private func median(_ models: [DirectContactModel]) throws -> Double {
    try #require(Percentiles(models.flatMap(\.detectionRounds).map(Double.init))).p50
  }

  @Test func `the same seed gives the same results, and another seed gives different ones`() {
    let twice = [models(16, 1..<2, rounds: 200)[0], models(16, 1..<2, rounds: 200)[0]]
    #expect(twice[0].detectionRounds == twice[1].detectionRounds)
    #expect(twice[0].falseDowns == twice[1].falseDowns)
    let other = models(16, 2..<3, rounds: 200)[0]
    #expect(twice[0].detectionRounds != other.detectionRounds)
  }

  @Test func `running the rounds in several batches gives the same results`() {
    var portioned = DirectContactModel(nodes: 12, seed: 7)
    for rounds in [1, 0, 49, 150] { portioned.run(rounds: rounds) }
    let whole = models(12, 7..<8, rounds: 200)[0]
    #expect(portioned.round == 200)
    #expect(portioned.detectionRounds == whole.detectionRounds)
    #expect(portioned.falseDowns == whole.falseDowns)
  }

  /// A run of 300 s at 500 ms is 600 rounds.
  @Test(arguments: [(3, 8.8, 20), (8, 37, 10), (32, 148, 3), (64, 283, 2)])
  func `median detection times are within 20 percent of the documented ones`(
    nodes: Int,
    seconds: Double,
    runs: UInt64
  ) throws {
    let median = try median(models(nodes, 1..<1 + runs, rounds: 600)) / 2
    #expect((median / seconds - 1).magnitude <= 0.2, "\(median) s instead of \(seconds) s")
  }

  @Test(arguments: [(32, 88), (64, 1278)])
  func `false positives are within 20 percent of the documented counts`(
    nodes: Int,
    documented: Double
  ) {
    let models = models(nodes, 1..<6, rounds: 600)
    let mean = Double(models.reduce(0) { $0 + $1.falseDowns }) / Double(models.count)
    #expect((mean / documented - 1).magnitude <= 0.2, "\(mean) instead of \(documented)")
    #expect(models.allSatisfy { $0.falseDownPairs <= min($0.falseDowns, $0.orderedPairs) })
    #expect(models.allSatisfy { $0.falseDownPairs > 0 })
  }

  /// Phi passes 20 after 20 mean gaps of (N - 1) / 2 rounds.
  ///
  /// On average, one of these gaps has already passed when the node crashes.
  @Test(arguments: [(8, 10), (16, 6), (32, 2), (64, 1)])
  func `in the steady state, detecting a crash takes 9.5 rounds per peer`(
    nodes: Int,
    runs: UInt64
  ) throws {
    let median = try median(models(nodes, 1..<1 + runs, rounds: 50 * (nodes - 1)))
    let perPeer = median / Double(nodes - 1)
    #expect((perPeer / 9.5 - 1).magnitude < 0.1, "\(perPeer) rounds per peer")
  }

  /// Two nodes without contact so far assume a gap of 2 rounds, and 20 such gaps are 40 rounds.
  @Test func `nodes without contact in the first 40 rounds declare each other down`() {
    let early = models(128, 1..<2, rounds: 40)[0]
    #expect(early.falseDownPairs < early.orderedPairs / 10)
    let late = models(128, 1..<2, rounds: 41)[0]
    // The chance that none of a pair's 82 exchanges is with each other is (126/127)^82 = 0.52.
    let notMet = late.falseDownPairs - early.falseDownPairs
    #expect((Double(notMet) / Double(late.orderedPairs) - 0.52).magnitude < 0.05)
    #expect(late.orderedPairs - 2 * late.detectionRounds.count <= late.falseDownPairs)
  }

  /// Both nodes start an exchange in each round, so gaps alternate between 0 and 1, and 20 mean
  /// gaps are 10 rounds.
  @Test func `with two nodes, the detection time is exact and there are no false positives`() {
    var model = DirectContactModel(nodes: 2, seed: 1)
    #expect(model.detectionRounds == [41])
    model.run(rounds: 25)
    // The last 50 gaps are 25 of each kind.
    #expect(model.detectionRounds == [11])
    #expect(model.falseDowns == 0)
  }

  @Test func `a lower threshold detects crashes sooner but has more false positives`() throws {
    var sure = DirectContactModel(nodes: 32, seed: 1)
    var quick = DirectContactModel(nodes: 32, threshold: 8, seed: 1)
    sure.run(rounds: 600)
    quick.run(rounds: 600)
    #expect(try median([quick]) < median([sure]) / 2)
    #expect(quick.falseDowns > sure.falseDowns)
  }
}
