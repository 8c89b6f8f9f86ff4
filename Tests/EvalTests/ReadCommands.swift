@testable import EvalScenarios
@testable import GrapevineCommand
@testable import GrapevineCommandLine
@testable import eval

extension Measurement {
  /// A measurement of simulated clusters.
  convenience init(options: Options, progress: EvalScenarios.Progress) {
    self.init(options: options, progress: progress, clusters: Program.cluster)
  }
}

extension Command {
  init(arguments: [String]) throws {
    try self.init(arguments: arguments.map { Argument($0) })
  }
}

/// The options of a command line that runs something.
func options(_ arguments: String...) throws -> Options {
  guard case .run(let options) = try Command(arguments: arguments) else {
    throw UsageError("help was read instead of a run")
  }
  return options
}

/// The options of a command line that runs a node.
func nodeOptions(_ arguments: [Argument]) throws -> NodeOptions {
  guard case .node(let rest) = try Command(arguments: ["node"] + arguments) else {
    throw UsageError("something else was read")
  }
  return try NodeOptions(arguments: rest, of: Program.node)
}

/// What is said of a command line that can't be used; nil of one that can.
func failure(_ arguments: [String]) -> String? {
  failure(of: arguments.map { Argument($0) })
}

/// What is said of a command line of any bytes that can't be used; nil of one that can.
func failure(of arguments: [Argument]) -> String? {
  do {
    switch try Command(arguments: arguments) {
    case .node(let rest): _ = try NodeOptions(arguments: rest, of: Program.node)
    case .run(let options) where options.scenario == .bench: try Bench.check(options)
    case .run(let options) where options.scenario == .simulate: try Simulate.check(options)
    default: break
    }
    return nil
  } catch {
    return "\(error)"
  }
}
