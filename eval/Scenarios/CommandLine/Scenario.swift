/// The scenarios that `eval` can run, with their summaries and defaults.
package enum Scenario: String, Sendable, CaseIterable {
  case propagate, discover, bootstrap, detect, idle, sync, partition, load
  case simulate, shard, ring, bench, compare, report, scale, messages
  case exits, peers, survey, zones, reads, leases, calls
  case simulateMessages = "simulate-messages"
  case simulateMaps = "simulate-maps"
  case simulateLocks = "simulate-locks"
  case surveyServices = "survey-services"

  /// Looks up a scenario by its name or alias.
  package init?(name: String) {
    guard let named = Scenario.allCases.first(where: { [$0.rawValue, $0.alias].contains(name) })
    else { return nil }
    self = named
  }

  /// Every name that ``init(name:)`` accepts.
  static var allNames: [String] { allCases.map(\.rawValue) + allCases.compactMap(\.alias) }

  var alias: String? { [Scenario.propagate: "update", .discover: "discovery"][self] }

  /// The help placeholder for the scenario's positional argument, or nil if it has none.
  var operand: String? { [Scenario.compare: "SET", .report: "FILE.html"][self] }

  /// A one-line summary, and the defaults for `--nodes` and `--runs`.
  ///
  /// `runs` is nil if the scenario doesn't accept `--runs`.
  var outline: (summary: String, nodes: Int, runs: Int?) {
    switch self {
    case .propagate: ("time until all nodes have an update", 64, 30)
    case .discover: ("time until all nodes know a new member", 64, 30)
    case .bootstrap: ("time until nodes that join one seed at once know each other", 64, 10)
    case .detect: ("time until all survivors report a killed node as down", 64, 20)
    case .idle: ("traffic, processor time and memory of an idle cluster", 64, nil)
    case .sync: ("time until a new node, or a whole cluster, has many keys", 2, 10)
    case .partition: ("time until all nodes agree after a network partition heals", 64, 3)
    case .load: ("traffic and staleness while many nodes write", 64, nil)
    case .survey: ("random clusters, held against the promise on delay", 256, 200)
    case .zones: ("delays and traffic with and without zones, and the loss of one", 64, nil)
    case .simulate: ("random clusters with random faults, and all invariants checked", 64, nil)
    case .shard: ("placement algorithms: balance, moved keys, speed", 100, nil)
    case .leases: ("idle traffic and failover of a small and a large lock ring", 256, nil)
    case .ring: ("time, traffic and memory of a lock ring with many keys", 20, nil)
    case .reads: ("the cost of reads, and their longest wait during large work", 1_000, 3)
    case .calls: ("the time of each call, beside the least that its work takes", 3, nil)
    case .bench: ("microbenchmarks: instructions, allocations and time", 2, nil)
    case .exits: ("time until all know of a killed process, beside Erlang", 12, 5)
    case .peers: ("Grapevine beside memberlist, Erlang and Redis", 64, 3)
    case .compare: ("configurations side by side: updates, idle traffic, crashes", 64, 30)
    case .report: ("an HTML page with plots, beside figures of other systems", 1_024, 100)
    case .scale: ("clusters from 64 to many nodes, beside a model's predictions", 1_000, 10)
    case .messages: ("time until all real nodes have a broadcast", 64, nil)
    case .simulateMessages: ("messages under crashes, restarts, partitions and loss", 24, 100)
    case .simulateMaps: ("shared maps under kills, rollouts, cuts and wrong clocks", 8, 100)
    case .simulateLocks: ("lock rings under all faults, with five promises checked", 6, 100)
    case .surveyServices: ("random services, with and without overload protection", 4, 100)
    }
  }

  /// The scenarios that accept neither `--nodes` nor `--seed`.
  static let fixed = [Scenario.bench, .calls]

  /// The scenarios that derive the number of nodes from the random seed.
  static let seededTrials = [
    Scenario.simulateMessages, .simulateMaps, .simulateLocks, .surveyServices,
  ]

  /// The scenarios that accept `--writers`, and run a ``Workload``.
  static let withWorkload: [Scenario] = [.propagate, .detect, .load]

  /// The scenarios that accept `--zones`.
  static let withZones: [Scenario] = withNetwork.filter { $0 != .messages } + [.zones]

  /// The scenarios that accept `--runs`.
  static let withRuns = allCases.filter { $0.outline.runs != nil }

  /// The scenarios that run one cluster on the network selected by `--network`.
  static let withNetwork = configurable.filter { $0 != .scale }

  /// The scenarios whose cluster is configured by the options, rather than fixed or generated from
  /// a seed.
  static let configurable = allCases.filter {
    !(fixed + seededTrials + [.simulate, .shard, .ring, .exits, .peers, .report])
      .contains($0) && ![.survey, .zones, .reads, .leases].contains($0)
  }
}

extension [Scenario] {
  var names: String { map(\.rawValue).joined(separator: ", ") }
}

/// The network that a scenario runs on.
package enum Network: String, Sendable, CaseIterable {
  /// A virtual clock and network, where the same seed always gives the same run.
  case simulated
  /// Real UDP and TCP sockets on 127.0.0.1, all nodes in this process.
  case loopback
}
