internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// The entry point of `eval`, which dispatches the command line to a scenario.
@main
enum Program {
  /// Exits with one of the statuses that the help lists.
  static func main() {
    ParentProcess.exitWithParent()
    do {
      exit(try run(Command(arguments: Argument.ofProcess)))
    } catch {
      StandardError.write("eval: \(error)\n")
      exit(error is UsageError ? 2 : 1)
    }
  }

  private static func run(_ command: Command) throws -> CInt {
    switch command {
    case .help(let scenario): StandardOutput.write(Help.text(scenario) + "\n")
    case .fullHelp: StandardOutput.write(Help.fullText + "\n")
    case .version: StandardOutput.write(VersionText.text + "\n")
    case .tour: StandardOutput.write(lines: try Tour(progress: Progress()).run())
    case .run(let options): return try run(options)
    }
    return 0
  }

  private static func run(_ options: Options) throws -> CInt {
    if options.scenario == .simulate { return try Simulate.run(options) }
    if [.simulateMessages, .simulateMaps, .simulateLocks, .survey, .surveyServices].contains(
      options.scenario
    ) {
      TrapReport.install()
    }
    if options.scenario == .bench { try Bench.validate(options) }
    if let seed = options.exitSeed { try ExitMember.run(joining: seed) }
    if let peer = options.shardPeer { try ShardSpeed.serve(peer) }
    if let name = options.memberName {
      try PeerMember.run(name: name)
      return 0
    }
    // Don't start the signal thread with `--operations`, because a process that runs under
    // callgrind must stay single-threaded.
    if [.exits, .peers, .report, .bench, .calls].contains(options.scenario),
      options.operations == nil
    {
      try TemporaryFolder.removeAllOnSignal()
    }
    return try Evaluation.run(options, makeCluster, measure)
  }

  /// Runs the selected scenario.
  static func measure(_ measurement: Measurement) throws -> Outcome {
    switch measurement.options.scenario {
    case .shard: try Shard.run(measurement)
    case .leases: try Leases.run(measurement)
    case .reads: try Reads.run(measurement)
    case .ring: try RingLoad.run(measurement)
    case .messages where measurement.options.comparesWithTCP: try SendSpeed.run(measurement)
    case .messages where measurement.options.speedSender != nil: try SendSpeed.receive(measurement)
    case .messages where measurement.options.overloadsCalls: try CallOverload.run(measurement)
    case .messages: try MessageLoad(measurement).run()
    case .simulateMessages: try SimulateMessages.run(measurement)
    case .simulateMaps: try SimulateMaps.run(measurement)
    case .calls: try Calls.run(measurement)
    case .simulateLocks: try SimulateLocks.run(measurement)
    case .survey: try Survey(measurement.options).run(measurement.progress)
    case .surveyServices: try ServiceSurvey.run(measurement)
    case .zones: try Zones.run(measurement)
    case .bench: try Bench.run(measurement)
    case .exits: try Exits.run(measurement)
    case .peers: try Peers.run(measurement)
    case .report: try Report.run(measurement)
    default: try Evaluation.measure(measurement)
    }
  }

  /// Runs the selected scenario as part of a larger measurement.
  static func measureNested(_ options: Options, _ progress: Progress) throws -> Outcome {
    try measure(Measurement(options: options, progress: progress, clusterFactory: makeCluster))
  }

  static func makeCluster(_ options: Options, seed: UInt64) throws -> any Cluster {
    switch options.network {
    case .simulated: SimulatedCluster(options, seed: seed)
    case .loopback: try LoopbackCluster(options, seed: seed)
    }
  }
}
