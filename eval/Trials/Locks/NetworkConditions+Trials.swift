import GrapevineSimulation
import GrapevineCore

extension NetworkConditions {
  /// Creates a random network for a lock trial, with up to 20% loss, duplication and reordering.
  ///
  /// - Parameters:
  ///   - latencyLimit: The approximate upper limit of the mean latency, in microseconds.
  ///   - lossOdds: The probability that the trial has any packet loss, as numerator and
  ///     denominator.
  ///   - random: The source of randomness.
  init(latencyLimit: UInt64, lossOdds: (UInt64, UInt64), _ random: inout Xoshiro256) {
    self.init()
    latency = .exponential(
      floor: .microseconds(100),
      mean: .microseconds(Int64(200 + random.below(latencyLimit)))
    )
    if random.chance(lossOdds.0, outOf: lossOdds.1) { loss = .percent(random.below(21)) }
    if random.chance(1, outOf: 2) { duplication = .percent(random.below(20)) }
    if random.chance(1, outOf: 2) { reordering = .percent(random.below(20)) }
  }
}
