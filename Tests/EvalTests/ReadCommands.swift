@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

extension Measurement {
  /// A measurement of simulated clusters.
  convenience init(options: Options, progress: EvalScenarios.Progress) {
    self.init(options: options, progress: progress, clusterFactory: Program.makeCluster)
  }
}

extension Command {
  init(arguments: [String]) throws {
    try self.init(arguments: arguments.map { Argument($0) })
  }
}

/// Parses a command line that runs a scenario, and returns its options.
func options(_ arguments: String...) throws -> Options {
  guard case .run(let options) = try Command(arguments: arguments) else {
    throw UsageError("help was read instead of a run")
  }
  return options
}

/// Returns the error message for an invalid command line, or nil for a valid one.
func failure(_ arguments: [String]) -> String? {
  failure(of: arguments.map { Argument($0) })
}

/// Like `failure(_:)`, but for arguments that need not be UTF-8.
func failure(of arguments: [Argument]) -> String? {
  do {
    switch try Command(arguments: arguments) {
    case .run(let options) where options.scenario == .bench: try Bench.validate(options)
    case .run(let options) where options.scenario == .simulate: try Simulate.validate(options)
    default: break
    }
    return nil
  } catch {
    return "\(error)"
  }
}
