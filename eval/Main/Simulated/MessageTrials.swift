internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineSimulation

/// How messages stand up to what befalls their senders and receivers.
enum MessageTrials {
  static func run(_ measurement: Measurement) -> Outcome {
    let runs = SeededRuns(measurement, command: command) { try MessageTrial(seed: $0).run() }
    var outcome = runs.outcome(summing: [
      "broadcasts": \.broadcasts, "deliveries": \.deliveries, "missed": \.missed,
      "refusals": \.refusals, "answers": \.answers, "unanswered": \.unanswered,
      "crashes": \.crashes, "partitions": \.partitions,
    ])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }

  static func command(repeating seed: UInt64) -> String {
    "swift run -c release eval simulate-messages --runs 1 --seed \(seed)"
  }
}
