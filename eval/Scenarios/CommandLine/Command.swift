package import GrapevineCommandLine
internal import GrapevineCore

/// Parses the command line of `eval` into the action to perform.
package enum Command: Equatable, Sendable {
  /// The help for a scenario, or the overview if nil.
  case help(Scenario?)
  /// All scenarios, options and exit statuses.
  case fullHelp
  case version
  /// The short demonstration that runs without arguments.
  case tour
  case run(Options)
}

extension Command {
  /// Parses the arguments that follow the program name.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the accepted values.
  package init(arguments: [Argument]) throws {
    if arguments.isEmpty {
      self = .tour
    } else if arguments.first == "help" {
      self = try Command.help(on: arguments.dropFirst().filter { !$0.isHelp })
    } else {
      self = try Command.parseScenarioCommand(arguments)
    }
  }

  private static func help(on topics: [Argument]) throws -> Command {
    guard let topic = topics.first else { return .help(nil) }
    guard topics.count == 1 else { throw UsageError("help takes one scenario, or all") }
    if topic == "all" { return .fullHelp }
    if let scenario = Scenario(name: "\(topic)") { return .help(scenario) }
    let names = Scenario.allNames + ["all"]
    let advice = "eval help all lists the scenarios"
    throw UsageError(unknown: "help on", "\(topic)", among: names, advice: advice)
  }

  private static func parseScenarioCommand(_ arguments: [Argument]) throws -> Command {
    var general: [Argument] = []
    var scenario: Scenario?
    var operand: String?
    let given = try Option.parse(arguments, using: Options.table, of: ("eval", "eval help all")) {
      guard !$0.isGlobalOption else { return general.append($0) }
      guard let word = try? $0.text() else { throw UsageError("“\($0)” is not valid UTF-8") }
      guard let name = scenario?.rawValue else { return scenario = try parseScenario(word) }
      guard let placeholder = scenario?.operand else {
        throw UsageError(
          "give one scenario, not both \(name) and \(try parseScenario(word).rawValue)"
        )
      }
      if let operand {
        throw UsageError("\(name) takes one \(placeholder), not both “\(operand)” and “\(word)”")
      }
      operand = word
    }
    if !general.isEmpty { return general.contains(where: \.isHelp) ? .help(scenario) : .version }
    var options = Options(scenario: scenario ?? .propagate)
    for (option, value) in given {
      guard option.scenarios.contains(options.scenario) else {
        throw option.notApplicableError(
          options.scenario.rawValue,
          "only to \(option.scenarios.names)"
        )
      }
      try option.apply(value, to: &options)
    }
    if let operand { try options.apply(operand: operand) }
    try options.validate(given.map(\.option))
    return .run(options)
  }

  private static func parseScenario(_ word: String) throws -> Scenario {
    if let scenario = Scenario(name: word) { return scenario }
    guard word != "help" else {
      throw UsageError("help must be the first word, before all options")
    }
    let advice = "the scenarios are \(Scenario.allCases.names)"
    throw UsageError(unknown: "scenario", word, among: Scenario.allNames + ["help"], advice: advice)
  }
}

extension Option {
  fileprivate func notApplicableError(_ context: String, _ reason: String) -> UsageError {
    UsageError("\(name) doesn't apply to \(context), \(reason)")
  }
}

extension Options {
  /// Applies the positional argument that follows the scenario name.
  fileprivate mutating func apply(operand: String) throws {
    if scenario == .report {
      guard let path = ValueText.path(operand) else {
        throw UsageError("the FILE.html of report is “\(operand)”: it must be the name of a file")
      }
      pagePath = path
    } else if let set = ComparisonSet(rawValue: operand) {
      comparison = set
    } else {
      throw UsageError(unknown: "set", operand, among: ComparisonSet.allCases.map(\.rawValue))
    }
  }

  /// Validates the constraints that involve more than one option.
  fileprivate func validate(_ given: [Option<Options>]) throws {
    if scenario == .messages, network == .simulated {
      throw UsageError("messages runs on loopback only: simulate-messages uses the simulator")
    }
    for option in given {
      if burstCount != nil, ["--rate", "--duration"].contains(option.name) {
        throw option.notApplicableError(
          "--count",
          "which sends as fast as it can: leave out one of them"
        )
      }
      if option.name == "--zone-latency", zoneCount == 0 {
        throw UsageError("--zone-latency needs zones: add --zones 3, for example")
      }
      if let needed = option.network, needed != network {
        throw option.notApplicableError("the \(network) network", "only to --network \(needed)")
      }
      if scenario == .compare, option.name == comparison.variedOption.option {
        throw option.notApplicableError(
          "compare \(comparison)",
          "which measures \(comparison.variedOption.summary)"
        )
      }
    }
    if let rule = violatedNodeLimit {
      throw UsageError("--nodes is “\(nodes)”: for \(scenario.rawValue) it must be \(rule)")
    }
    if printsTrace, seeds > 1 {
      throw UsageError("--trace works for one seed only: leave out --seeds")
    }
    if printsTrace, [.simulateLocks, .surveyServices].contains(scenario), runs > 1 {
      throw UsageError("--trace works for one seed only: add --runs 1")
    }
    guard scenario != .simulate else { return }
    guard victims < nodes else {
      throw UsageError("--victims is \(victims): it must be less than the \(nodes) nodes")
    }
    guard shape.sizes(of: nodes) != nil else {
      throw UsageError("the sides of --shape must add up to \(nodes), the value of --nodes")
    }
    if Scenario.withWorkload.contains(scenario) { return try validateWorkload(given.map(\.name)) }
    let (total, limit) = (keyCount * valueSize, Options.stateSizeLimit)
    guard total <= limit else {
      throw UsageError("--keys × --value-size is \(total) bytes: it must be at most \(limit)")
    }
  }

  /// A description of the scenario's limit on `--nodes` if the value violates it, or else nil.
  private var violatedNodeLimit: String? {
    switch scenario {
    case .survey where !(3...1_000 ~= nodes), .leases where !(3...1_000 ~= nodes):
      "at least 3 and at most 1000"
    case .zones where nodes < 2 * zoneCount || nodes > 4_000:
      "at least \(2 * zoneCount), two for each zone, and at most 4000"
    case .exits where nodes > 1_000: "at most 1000"
    case .peers where nodes > 256: "at most 256"
    case .peers where nodes < 2 * runs + 4: "at least \(2 * runs + 4) with --runs \(runs)"
    case .messages where hasProbes && nodes < 4: "at least 4 with --probes, which kills nodes"
    // Memory grows quadratically with the number of nodes.
    case .scale where !(64...4_000 ~= nodes): "at least 64 and at most 4000, which takes 4 GB"
    case _ where nodes < zoneCount: "at least \(zoneCount), one for each zone"
    default: nil
    }
  }
}
