internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs simulated trials of messaging while senders and receivers crash, pause and are partitioned.
enum SimulateMessages {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let fault = measurement.options.mutation
    try Simulate.enableMutation(measurement.options)
    var longestDelay = Duration.zero
    let runs = SeededRuns(measurement) {
      command(repeating: $0, fault: fault)
    } trial: {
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

  static func command(repeating seed: UInt64, fault: Mutation? = nil) -> String {
    let program = Simulate.command(withMutations: fault != nil)
    let option = fault.map { " --fault \($0.rawValue)" } ?? ""
    return "\(program) simulate-messages --runs 1 --seed \(seed)\(option)"
  }
}
