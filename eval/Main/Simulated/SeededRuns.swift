internal import EvalScenarios
internal import GrapevineCommandLine

/// Runs a simulated trial once per seed, and collects the reports and failures.
struct SeededRuns<Report> {
  private(set) var reports: [Report] = []
  private var failures: [String] = []

  /// Runs `trial` for each seed, using `command` to build the command line that replays a failure.
  init(
    _ measurement: Measurement,
    command: (_ seed: UInt64) -> String,
    trial: (_ seed: UInt64) throws -> Report
  ) {
    let options = measurement.options
    defer { TrapReport.setMessage(nil) }
    for run in 0..<UInt64(options.runs) {
      measurement.progress.report("run \(run + 1) of \(options.runs), \(failures.count) failed")
      let seed = options.seed &+ run
      TrapReport.setMessage("eval: a trap; to repeat it: \(command(seed))\n")
      do {
        reports.append(try trial(seed))
      } catch {
        failures.append("\(error)\n    \(command(seed))")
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
