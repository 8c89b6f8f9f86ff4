internal import EvalScenarios

/// All measurement results that the HTML report is rendered from.
struct Findings: Sendable {
  /// The options that all runs start from; each configuration overrides some of them.
  let base: Options
  var sets: [(set: ComparisonSet, trials: [Trial])] = []
  /// The `idle` results on real sockets, with each cluster size measured in its own process.
  var realIdle: [RealRun] = []
  /// The `propagate` result on real sockets.
  var realPropagation: RealRun?

  /// A measurement on real sockets.
  typealias RealRun = (options: Options, outcome: Outcome)

  func trials(_ set: ComparisonSet) -> [Trial] {
    sets.first { $0.set == set }?.trials ?? []
  }

  /// Returns the arguments of the command that prints a set's table.
  func command(_ set: ComparisonSet) -> [String] {
    var options = base
    options.scenario = .compare
    options.comparison = set
    if set == .sizes { options.givenNodes = nil }
    return options.arguments
  }

  var failures: [String] {
    let real = (realIdle + [realPropagation].compactMap(\.self)).flatMap { real in
      real.outcome.failures.map { "\(PageText.command(real.options.arguments)): \($0)" }
    }
    // A configuration can belong to several sets, so remove duplicates.
    var seen: Set<String> = []
    return (sets.flatMap(\.trials).flatMap(\.failures) + real).filter { seen.insert($0).inserted }
  }
}
