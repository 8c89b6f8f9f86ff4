internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs simulated trials that check the guarantees of lock rings under faults.
enum SimulateLocks {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    let trace = options.printsTrace ? Trace { StandardOutput.write(lines: [$0]) } : nil
    let runs = try SeededRuns(measurement) {
      guard options.drawsIslands else {
        return try HandOverTrial(seed: $0, usesMajority: options.usesMajority, trace: trace).run()
      }
      let variant: IslandTrial.Settings = $0.isMultiple(of: 2) ? .stopsInMinority : .minorityWait
      _ = try IslandTrial(seed: $0, variant, trace: trace).run()
      return try IslandTrial(seed: $0, .default, trace: trace).run()
    }
    let reports = runs.reports
    var outcome = runs.outcome(summing: [
      "episodes": \.episodes, "splits": \.splits, "starts": \.starts, "losses": \.losses,
      "overruns": \.overruns, "recoveries": \.recoveries,
    ])
    if !options.drawsIslands {
      outcome.add(["longest_gap_ms": (reports.map(\.longestGap).max() ?? .zero).milliseconds])
    }
    outcome.add(["fingerprint": Simulate.hex(reports.reduce(0) { $0 &+ $1.fingerprint })])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }
}
