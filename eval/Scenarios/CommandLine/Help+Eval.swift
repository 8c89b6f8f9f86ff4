internal import GrapevineCommandLine

// Builds the help texts of `eval`.
extension Help {
  /// Returns the help for `scenario`, or the overview if it is nil.
  package static func text(_ scenario: Scenario?) -> String {
    (scenario.map(lines) ?? overview).joined(separator: "\n")
  }

  private static let command = "swift run -c release eval"
  private static let purpose =
    "eval measures how a Grapevine cluster behaves, simulated or on real sockets."

  /// The most common uses, each as arguments that can be pasted after `eval`.
  static let examples = [
    ("propagate --loss 0.1", "time an update until all nodes have it"),
    ("detect --kill both", "time a crash until all nodes report it"),
    ("partition --length 2min", "time convergence after a network partition"),
    ("simulate --seeds 20", "check all invariants under random faults"),
    ("compare intervals", "compare gossip intervals in one table"),
  ]

  private static var overview: [String] {
    let shown = examples.map { $0.0.prefix { $0 != " " } }
    let others = Scenario.allCases.map(\.rawValue).filter { !shown.contains($0[...]) }
    let listed = TextLayout.listed(others, columns - 2).map { "  \($0)" }
    let more = [
      ("SCENARIO --help", "what one scenario measures, and its options"),
      ("help all", "all scenarios, options and exit statuses"),
    ]
    return [
      purpose, "", "usage: \(command) [SCENARIO] [OPTIONS]",
      "Without arguments it shows a short tour; with only options it runs propagate.",
    ] + section("examples (type “\(command)” before each):", examples, 36)
      + ["", "other scenarios:"] + listed
      + section("more help, typed in the same way:", more, 36)
  }

  /// All scenarios, options and exit statuses.
  package static var fullText: String {
    let scenarios = Scenario.allCases.map {
      ($0.rawValue, $0.outline.summary + ($0.alias.map { " (or \($0))" } ?? ""))
    }
    let options = Options.table.map {
      (
        $0.usage,
        "\($0.help(for: $0.scenarios))\(scenarioHint($0))\(networkHint($0)) "
          + "Default: \(defaultsText(of: $0))."
      )
    }
    let lines =
      [
        purpose, "", "usage: \(command) [SCENARIO] [OPTIONS]",
        "       \(command) help [SCENARIO|all]", "       \(command) --version",
      ]
      + section("scenarios (default: propagate):", scenarios, 21)
      + section("options (eval SCENARIO --help lists those of one scenario):", options, 22)
      + section("exit status:", exitStatuses, 21)
    return lines.joined(separator: "\n")
  }

  private static let exitStatuses = [
    ("0", "Success."),
    (
      "1",
      "A run didn't converge, a live member was reported down, a figure is beyond what its "
        + "scenario or --check allows, or a node didn't start or join. Or there was no "
        + "measurement: something is missing on this machine, a cluster didn't start, or a file "
        + "can't be read or written."
    ),
    ("2", "Wrong arguments. The message says what is right."),
    ("3", "A simulation found a violated invariant."),
    ("4", "A simulation never took a rare path."),
    ("129, 130, 143", "SIGHUP, SIGINT or SIGTERM ended the program."),
  ]

  private static func lines(of scenario: Scenario) -> [String] {
    let name = scenario.rawValue
    let call = name + (scenario.alias.map { "|\($0)" } ?? "")
    let options = Options.table.filter { $0.scenarios.contains(scenario) }.map {
      let defaultText = $0.defaultText(Options(scenario: scenario))
      let hint = Scenario.withNetwork.contains(scenario) ? networkHint($0) : ""
      return ($0.usage, "\($0.help(for: [scenario]))\(hint) Default: \(defaultText).")
    }
    let operand = scenario.operand.map { " [\($0)]" } ?? ""
    return usageHeader(name, scenario.outline.summary, call + operand)
      + TextLayout.wrapped(Scenario.explanations[scenario] ?? "", columns)
      + section("options:", options, 22)
  }

  /// Returns the first lines of a command's help: its summary and usage.
  private static func usageHeader(_ name: String, _ summary: String, _ call: String) -> [String] {
    ["eval \(name): \(summary)", "", "usage: \(command) \(call) [OPTIONS]", ""]
  }

  /// Lists the scenarios that an option applies to, or the exceptions if there are at most two.
  private static func scenarioHint(_ option: Option<Options>) -> String {
    let others = Scenario.allCases.filter { !option.scenarios.contains($0) }
    guard !others.isEmpty else { return "" }
    return others.count <= 2 ? " Not for \(others.names)." : " For \(option.scenarios.names)."
  }

  private static func networkHint(_ option: Option<Options>) -> String {
    option.network.map { " Only with --network \($0.rawValue)." } ?? ""
  }

  /// Formats an option's defaults for all its scenarios, such as `64; sync: 2`.
  ///
  /// The first value is the default of the first scenario. Each different default follows with the
  /// names of its scenarios.
  private static func defaultsText(of option: Option<Options>) -> String {
    let defaults = option.scenarios.map { option.defaultText(Options(scenario: $0)) }
    var text = defaults[0]
    for (index, value) in defaults.enumerated()
    where defaults.firstIndex(of: value) == index && index > 0 {
      let names = zip(option.scenarios, defaults).filter { $0.1 == value }.map(\.0.rawValue)
      text += "; \(names.joined(separator: ", ")): \(value)"
    }
    return text
  }
}
