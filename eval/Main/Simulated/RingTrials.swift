internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Whether lock rings keep their promises under faults.
enum RingTrials {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    try Simulate.injectFault(options)
    let trace = options.traces ? Trace { StandardOutput.write(lines: [$0]) } : nil
    var reports: [HandOverTrial.Report] = []
    var outcome = Outcome()
    defer { TrapReport.prepare(nil) }
    for run in 0..<UInt64(options.runs) {
      measurement.progress.report(
        "run \(run + 1) of \(options.runs), \(outcome.failures.count) failed"
      )
      let seed = options.seed &+ run
      let command = command(repeating: seed, options)
      TrapReport.prepare("eval: a trap; to repeat it: \(command)\n")
      do {
        reports.append(try HandOverTrial(seed: seed, trace: trace).run())
      } catch {
        outcome.failures.append("\(error)\n    \(command)")
      }
    }
    let fields: KeyValuePairs<String, KeyPath<HandOverTrial.Report, Int>> = [
      "episodes": \.episodes, "splits": \.splits, "starts": \.starts, "losses": \.losses,
      "overruns": \.overruns,
    ]
    outcome.add(["passed": reports.count])
    for (name, count) in fields {
      outcome.add([name: reports.reduce(0) { $0 + $1[keyPath: count] }])
    }
    outcome.add([
      "longest_gap_ms": (reports.map(\.longestGap).max() ?? .zero).milliseconds,
      "fingerprint": Simulate.hex(reports.reduce(0) { $0 &+ $1.fingerprint }),
    ])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }

  static func command(repeating seed: UInt64, _ options: Options) -> String {
    let program = Simulate.command(ofBuildWithFaults: options.plantedFault != nil)
    let fault = options.plantedFault.map { " --fault \($0.rawValue)" } ?? ""
    return "\(program) simulate-locks --runs 1 --seed \(seed)\(fault)"
  }
}
