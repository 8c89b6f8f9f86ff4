internal import EvalScenarios

/// All that a page is drawn from.
struct Findings: Sendable {
  /// The options of everything that was run, but for what a configuration changes.
  let base: Options
  var sets: [(set: ComparisonSet, trials: [Trial])] = []
  /// Nodes at rest on real sockets, each number of them in a process of its own.
  var rest: [Real] = []
  /// An update among nodes on real sockets.
  var spread: Real?

  /// Something that was measured on real sockets.
  typealias Real = (options: Options, outcome: Outcome)

  func trials(_ set: ComparisonSet) -> [Trial] {
    sets.first { $0.set == set }?.trials ?? []
  }

  /// The command that prints a set's table.
  func command(_ set: ComparisonSet) -> [String] {
    var options = base
    options.scenario = .compare
    options.comparison = set
    if set == .sizes { options.givenNodes = nil }
    return options.arguments
  }

  var failures: [String] {
    let real = (rest + [spread].compactMap(\.self)).flatMap { real in
      real.outcome.failures.map { "\(PageText.command(real.options.arguments)): \($0)" }
    }
    // One configuration is part of several sets.
    var seen: Set<String> = []
    return (sets.flatMap(\.trials).flatMap(\.failures) + real).filter { seen.insert($0).inserted }
  }
}
