package import EvalScenarios

/// What needs neither sockets nor real nodes.
package enum Simulator {
  /// Obeys the arguments that follow the program's name; `others` does what a simulator can't.
  ///
  /// - Returns: the exit status.
  package static func run(others: (Command) throws -> CInt) -> CInt {
    Evaluation.run { command in
      guard case .run(let options) = command, options.isSimulated else {
        return try others(command)
      }
      if options.scenario == .simulateMessages { TrapReport.install() }
      return try options.scenario == .simulate
        ? Simulate.run(options) : Evaluation.run(options, cluster, measure)
    }
  }

  /// Runs the scenario that the options name.
  package static func measure(_ measurement: Measurement) throws -> Outcome {
    switch measurement.options.scenario {
    case .locks: try LockTrials.run(measurement)
    case .simulateMessages: MessageTrials.run(measurement)
    default: try Evaluation.measure(measurement)
    }
  }

  package static func cluster(_ options: Options, seed: UInt64) -> any Cluster {
    SimulatedCluster(options, seed: seed)
  }
}
