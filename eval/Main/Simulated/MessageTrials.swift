internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineSimulation

/// How messages stand up to what befalls their senders and receivers.
enum MessageTrials {
  static func run(_ measurement: Measurement) -> Outcome {
    let options = measurement.options
    var reports: [MessageTrial.Report] = []
    var outcome = Outcome()
    defer { TrapReport.prepare(nil) }
    for run in 0..<UInt64(options.runs) {
      measurement.progress.report(
        "run \(run + 1) of \(options.runs), \(outcome.failures.count) failed"
      )
      let seed = options.seed &+ run
      TrapReport.prepare("eval: a trap; to repeat it: \(command(repeating: seed))\n")
      do throws(Violation) {
        reports.append(try MessageTrial(seed: seed).run())
      } catch {
        outcome.failures.append("\(error)\n    \(command(repeating: seed))")
      }
    }
    let fields: KeyValuePairs<String, KeyPath<MessageTrial.Report, Int>> = [
      "broadcasts": \.broadcasts, "deliveries": \.deliveries, "missed": \.missed,
      "refusals": \.refusals, "answers": \.answers, "unanswered": \.unanswered,
      "crashes": \.crashes, "partitions": \.partitions,
    ]
    outcome.add(["passed": reports.count])
    for (name, count) in fields {
      outcome.add([name: reports.reduce(0) { $0 + $1[keyPath: count] }])
    }
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }

  static func command(repeating seed: UInt64) -> String {
    "swift run -c release eval simulate-messages --runs 1 --seed \(seed)"
  }
}
