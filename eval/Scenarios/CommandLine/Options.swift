internal import GrapevineCommandLine
package import GrapevineCore

/// The parsed command-line options of `eval`, with defaults for those that were omitted.
package struct Options: Sendable, Equatable {
  package var scenario: Scenario
  package var network: Network
  package var givenNodes: Int?
  package var givenRuns: Int?
  package var givenDuration: Duration?
  package var givenSeed: UInt64?
  package var interval: Duration = .milliseconds(500)
  package var loss = 0.0
  package var latency: ClosedRange<Duration> = .milliseconds(1) ... .milliseconds(1)
  /// The number of zones that the nodes belong to in turn; 0 for none.
  package var zoneCount: Int
  package var zoneLatency: Duration = .milliseconds(80)
  package var loops = 1
  package var push = PushMode.tree
  package var isTCPOnly = false
  /// The folder with the certificates, if the nodes gossip over gRPC.
  package var grpcFolder: String?
  package var keyCount: Int
  package var givenValueSize: Int?
  /// The number of nodes that write steadily, or nil for all.
  package var writers: Int?
  package var linkSpeed: LinkSpeed?
  package var bigValueSize: Int?
  package var isLive = false
  package var kills = [KillMode.silence]
  package var victims: Int
  package var shape = PartitionShape.halves
  package var length: Duration = .seconds(30)
  package var rate: Int
  package var burstCount: Int?
  package var hasProbes = false
  package var comparesWithTCP = false
  package var overloadsCalls: Bool = false
  /// The address of the sending process, if this process is the receiver for `--speed`.
  package var speedSender: String?
  /// This process's number and its seed, if it serves shards for `--speed`.
  package var shardPeer: String?
  /// The address that this process joins as a member of `exits`.
  package var exitSeed: String?
  /// The name of this process as a member of `peers`.
  package var memberName: String?
  package var oneWayCuts = 0
  package var runsChecks = false
  package var expiry: Duration = .seconds(60)
  package var givenSeeds: Int?
  package var givenJobs: Int?
  package var printsTrace = false
  package var usesMajority: Bool = false
  package var drawsIslands: Bool = false
  package var drawsBadDays: Bool = false
  package var drawsBanks: Bool = false
  package var keepsGoing = false
  package var mutation: Mutation?
  package var listsFaults = false
  package var tokens = [256, 512]
  package var weights = [100]
  package var algorithms = ShardAlgorithm.allCases
  package var benchmarkFilter: String?
  package var operations: Int?
  package var checkPath: String?
  package var recordPath: String?
  package var comparison = ComparisonSet.push
  package var pagePath = "report.html"
  package var jsonPath: String?

  package init(scenario: Scenario) {
    self.scenario = scenario
    let isReal = [.exits, .peers, .ring, .messages, .reads, .calls].contains(scenario)
    network = isReal ? .loopback : .simulated
    let hasWorkload = Scenario.withWorkload.contains(scenario)
    keyCount =
      [Scenario.shard: 100_000, .reads: 100_000, .ring: 4_096, .messages: 1][
        scenario
      ]
      ?? (hasWorkload ? 1 : 10_000)
    rate = hasWorkload ? 10 : [Scenario.messages: 100, .zones: 640][scenario] ?? 5_000
    writers = scenario == .load ? nil : 0
    zoneCount = scenario == .zones ? 3 : 0
    victims = scenario == .partition ? 0 : 1
  }

  package var seed: UInt64 { givenSeed ?? (scenario == .simulate ? 0 : 1) }
  package var usesUDP: Bool { !isTCPOnly && grpcFolder == nil }
  package var seeds: Int { givenSeeds ?? 1 }
  /// The number of nodes.
  ///
  /// Without `--live`, `sync` needs only two: the owner of the keys and the new node.
  package var nodes: Int { givenNodes ?? (isLive ? 64 : scenario.outline.nodes) }
  package var runs: Int { givenRuns ?? scenario.outline.runs ?? 1 }
  package var duration: Duration {
    get { givenDuration ?? defaultDuration(on: network) }
    set { givenDuration = newValue }
  }
  package var valueSize: Int {
    get {
      givenValueSize ?? (Scenario.withWorkload.contains(scenario) ? Workload.defaultValueSize : 100)
    }
    set { givenValueSize = newValue }
  }

  /// Returns a copy with `change` applied.
  package func with(_ change: (inout Options) -> Void) -> Options {
    var options = self
    change(&options)
    return options
  }

  /// Whether all measured times are virtual.
  var isSimulated: Bool {
    network == .simulated && ![.shard, .bench, .report].contains(scenario)
  }

  /// Half of the state size that a node accepts from other members by default, in bytes.
  static let stateSizeLimit: Int = 1 << 29

  func defaultDuration(on network: Network) -> Duration {
    switch (scenario, network) {
    case (.messages, _), (.load, _): .seconds(10)
    case (.peers, _): .seconds(15)
    case (.simulate, _): .seconds(60)
    case (_, .simulated): .seconds(30)
    case (_, .loopback): .seconds(10)
    }
  }

  /// The command-line arguments that reproduce these options, omitting defaults.
  ///
  /// Only the options that the HTML report uses are included.
  package var arguments: [String] {
    let defaults = Options(scenario: scenario)
    var words = [scenario.rawValue]
    if scenario == .compare { words.append(comparison.rawValue) }
    func add(_ name: String, _ value: String, unless isDefault: Bool) {
      if !isDefault { words += [name, value] }
    }
    add("--network", network.rawValue, unless: network == defaults.network)
    add("--nodes", "\(nodes)", unless: nodes == defaults.nodes)
    add("--interval", interval.text, unless: interval == defaults.interval)
    add("--loss", NumberText.trimmed(loss, 6), unless: loss == defaults.loss)
    add("--push", push == .tree ? "on" : "off", unless: push == defaults.push)
    add("--duration", duration.text, unless: givenDuration == nil)
    add("--runs", "\(runs)", unless: givenRuns == nil || runs == defaults.runs)
    add("--seed", "\(seed)", unless: seed == defaults.seed)
    return words
  }
}
