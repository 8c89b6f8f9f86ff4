internal import GrapevineCore
internal import EvalScenarios
internal import GrapevineCommandLine

/// Runs a simulated trial once per seed, and collects the reports and failures.
struct SeededRuns<Report> {
  private(set) var reports: [Report] = []
  private(set) var failures: [String] = []

  /// Runs `trial` for each seed.
  init(_ measurement: Measurement, trial: (_ seed: UInt64) throws -> Report) throws {
    let options = measurement.options
    try Simulate.enableMutation(options)
    defer { TrapReport.setMessage(nil) }
    for run in 0..<UInt64(options.runs) {
      measurement.progress.report("run \(run + 1) of \(options.runs), \(failures.count) failed")
      let seed = options.seed &+ run
      let command = options.command(repeating: seed)
      TrapReport.setMessage("eval: a trap; to repeat it: \(command)\n")
      do {
        reports.append(try trial(seed))
      } catch {
        failures.append("\(error)\n    \(command)")
      }
    }
  }

  /// Returns the failures, and the sum of each of `fields` over the runs that passed.
  func outcome(summing fields: KeyValuePairs<String, KeyPath<Report, Int>>) -> Outcome {
    var outcome = Outcome()
    outcome.failures = failures
    outcome.add(["passed": reports.count])
    for (name, count) in fields {
      outcome.add([name: reports.reduce(0) { $0 + $1[keyPath: count] }])
    }
    return outcome
  }
}

extension Options {
  /// Returns the command line that runs only one seed of this scenario.
  func command(repeating seed: UInt64) -> String {
    let program = Simulate.command(withMutations: mutation != nil)
    let fault = mutation.map { " --fault \($0.rawValue)" } ?? ""
    let modes = [
      (drawsIslands, " --islands"), (usesMajority, " --majority"), (drawsBadDays, " --bad-days"),
      (drawsBanks, " --bank"),
    ]
    let mode = modes.filter(\.0).map(\.1).joined()
    return "\(program) \(scenario.rawValue)\(mode) --runs 1 --seed \(seed)\(fault)"
  }
}
