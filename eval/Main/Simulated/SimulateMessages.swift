internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs simulated trials of messaging while senders and receivers crash, pause and are partitioned.
enum SimulateMessages {
  static func run(_ measurement: Measurement) throws -> Outcome {
    var longestDelay = Duration.zero
    let runs = try SeededRuns(measurement) {
      longestDelay = max(longestDelay, try MessageLoadTrial(seed: $0).run().longestDelay)
      return try MessageTrial(seed: $0).run()
    }
    var outcome = runs.outcome(summing: [
      "broadcasts": \.broadcasts, "deliveries": \.deliveries, "missed": \.missed,
      "refusals": \.refusals, "answers": \.answers, "unanswered": \.unanswered,
      "crashes": \.crashes, "partitions": \.partitions,
    ])
    outcome.add(["longest_delay_beside_slow_members_ms": Int(longestDelay.milliseconds)])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }
}
