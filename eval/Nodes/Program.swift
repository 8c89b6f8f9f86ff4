internal import EvalLive
internal import EvalScenarios
internal import EvalSimulation
internal import Glibc

/// All that `eval` can do, sockets, processes and real nodes included.
@main
enum Program {
  static func main() {
    exit(Simulator.run(others: run))
  }

  private static func run(_ command: Command) throws -> CInt {
    switch command {
    case .nodeHelp: StandardOutput.write(NodeProgram.eval.help + "\n")
    case .node(let arguments): return try NodeProgram.eval.run(arguments)
    case .run(let options):
      if options.scenario == .bench { try Bench.check(options) }
      // What callgrind counts is to have no second thread.
      if [.processes, .report, .bench].contains(options.scenario), options.operations == nil {
        try TemporaryFolder.removeAtSignals()
      }
      return try Evaluation.run(options, cluster, measure)
    case .help, .fullHelp, .version: break
    }
    return 0
  }

  /// Runs the scenario that the options name.
  static func measure(_ measurement: Measurement) throws -> Outcome {
    switch measurement.options.scenario {
    case .shard: try Shard.run(measurement)
    case .handover: try HandOver.run(measurement)
    case .messages: try MessageLoad(measurement).run()
    case .bench: try Bench.run(measurement)
    case .processes: try Processes.run(measurement)
    case .report: try Report.run(measurement)
    default: try Simulator.measure(measurement)
    }
  }

  /// Runs the scenario that the options name as a part of something greater.
  static func measured(_ options: Options, _ progress: Progress) throws -> Outcome {
    try measure(Measurement(options: options, progress: progress, clusters: cluster))
  }

  private static func cluster(_ options: Options, seed: UInt64) throws -> any Cluster {
    switch options.network {
    case .simulated: Simulator.cluster(options, seed: seed)
    case .loopback: try LoopbackCluster(options, seed: seed)
    }
  }
}
