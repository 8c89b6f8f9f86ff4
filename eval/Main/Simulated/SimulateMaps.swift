internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import GrapevineTrials

/// Runs simulated trials of a shared map whose members are killed, replaced and cut off.
enum SimulateMaps {
  static func run(_ measurement: Measurement) throws -> Outcome {
    var outcome = try SeededRuns(measurement) { try MapTrial(seed: $0).run() }.outcome(summing: [
      "writes": \.writes, "acknowledged": \.acknowledged, "loads": \.loads, "kills": \.kills,
      "absences": \.absences, "absences_with_compaction": \.compactions,
    ])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }
}
