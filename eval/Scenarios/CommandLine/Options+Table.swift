internal import GrapevineCommandLine
internal import GrapevineCore

/// Defines the name, help text and parser of every command-line option of `eval`.
extension Options {
  private typealias Row = Option<Options>

  /// All options, in the order in which the help lists them.
  static let table: [Option<Options>] =
    general + ofScenarios + ofFaults + ofMessages + ofSimulate + ofDebugging + ofShard + ofBench
    + ofReport

  private static let general = [
    Row(
      "--network NAME",
      "simulated: a virtual clock and network; the same seed gives the same run. loopback: real "
        + "UDP and TCP sockets on 127.0.0.1, with all nodes in this process."
    )
    .choice(\.network, ["simulated": .simulated, "loopback": .loopback])
    .of(Scenario.ofClusters),
    Row(
      "--nodes N",
      "The number of nodes. sync counts the new node, too; for report it is the largest cluster."
    )
    .takes("a whole number from 2 to 100000, for simulate 1 to 1000") { options, value in
      let range = options.scenario == .simulate ? 1...1_000 : 2...100_000
      options.givenNodes = try ValueText.count(value.text()).taken(range.contains)
    }
    .otherwise {
      switch $0.scenario {
      case .simulate: "random, 1 to 100"
      case .sync: "2, with --live 64"
      case .compareDetection: "8, 16, … 256"
      default: "\($0.nodes)"
      }
    }
    .of(Scenario.allCases.filter { !(Scenario.fixed + Scenario.ofTrials).contains($0) }),
    Row("--runs N", "How many times to repeat the measurement.")
      .count(\.givenRuns, 1...100_000).otherwise { "\($0.runs)" }.of(Scenario.withRuns),
    Row("--seed N", "The seed of all random choices, those of the simulated network included.")
      .takes("a whole number from 0 to 18446744073709551615, also as 0x…, or a full commit hash") {
        $0.givenSeed = try ValueText.seed($1.text()).taken()
      }
      .otherwise { $0.scenario == .simulate ? "0, or random with --seeds" : "\($0.seed)" }
      .of(Scenario.allCases.filter { !(Scenario.fixed + [.ring, .exits]).contains($0) }),
    Row("--interval TIME", "The gossip interval of all nodes.")
      .duration(\.interval, "10ms..60min", "500ms or 2s").of(Scenario.ofOptions + [.processes]),
    Row(
      "--loss SHARE",
      "The fraction of packets to drop at random. In the simulator, streams lose packets, too, and "
        + "take longer."
    )
    .takes("a number from 0 to 0.9, such as 0.25", or: "0") {
      $0.loss = try ValueText.decimal($1.text()).taken((0...0.9).contains)
    }
    .of(Scenario.ofClusters),
    Row(
      "--latency TIME",
      "The one-way latency: 1ms for all packets, or a range such as 1ms..5ms to pick from evenly."
    )
    .takes("a duration up to 10s, such as 1ms, or a range such as 1ms..5ms", or: "1ms") {
      $0.latency = try ValueText.durations($1.text()).taken { $0.upperBound <= .seconds(10) }
    }
    .of(Scenario.ofClusters.filter { $0 != .messages } + [.scale], on: .simulated),
    Row("--loops N", "The number of event loops that the nodes share; each has one thread.")
      .count(\.loops, 1...1_024).of(Scenario.ofClusters, on: .loopback),
    Row(
      "--tcp-only",
      "Sends everything over TCP. The nodes still count packets with UDP headers; only the "
        + "kernel's figures are exact."
    )
    .sets(\.hasStreamsOnly).of(Scenario.ofClusters, on: .loopback),
    Row(
      "--grpc FOLDER",
      "Gives each node a gRPC server under mutual TLS. FOLDER has ca.pem, and node.pem with "
        + "node.key for 127.0.0.1. The nodes join one by one. Needs a build with the trait GRPC."
    )
    .file(\.grpcFolder, "the name of a folder").of(Scenario.ofClusters, on: .loopback),
    Row(
      "--push on|off",
      "on: sends each change along a tree of nodes at once. off: leaves it to heartbeats and pulls."
    )
    .choice(\.push, ["on": .tree, "off": .off])
    .of(Scenario.ofClusters),
  ]

  private static let ofScenarios = [
    Row(
      "--duration TIME",
      "How long to watch the cluster or keep it busy; for simulate, how long faults occur."
    )
    .duration(\.duration, "1s..100h", "30s, 2min or 24h")
    .otherwise { options in
      if options.scenario == .simulate { return "60s" }
      let times = Network.allCases.map { options.standardDuration(on: $0).text }
      return times[0] == times[1] ? times[0] : "\(times[0]) simulated, \(times[1]) loopback"
    }
    .of([.idle, .churn, .throughput, .simulate, .processes, .compare, .messages]),
    Row("--slow-interval TIME", "The gossip interval of the second measurement.")
      .duration(\.slowInterval, "10ms..60min", "10s").of([.processes]),
    Row("--member-of ADDRESS", "Runs as one process of exits, which starts it.")
      .takes("the address of another process", or: "none") { $0.exitSeed = try $1.text() }
      .of([.exits]),
    Row("--keys N", "The number of keys.")
      .count(\.keyCount, 1...1_000_000).of([.sync, .throughput, .shard, .ring]),
    Row("--value-size BYTES", "The size of each value.")
      .takes("a number of bytes up to 1MiB, such as 100 or 4KiB", or: "100") {
        $0.valueSize = try ValueText.size($1.text()).taken((0...1_048_576).contains)
      }
      .of([.sync, .throughput]),
    Row("--big-value BYTES", "Makes one of the values this large.")
      .takes("a number of bytes up to 1MiB, such as 64KiB") {
        $0.bigValueSize = try ValueText.size($1.text()).taken((0...1_048_576).contains)
      }
      .of([.sync]),
    Row(
      "--live",
      "Sets the keys on one node of a running cluster and waits until all nodes have them."
    )
    .sets(\.isLive).of([.sync]),
  ]

  private static let ofFaults = [
    Row(
      "--kill KIND",
      "silence: the host dies and nothing answers. close: the process dies and its host refuses "
        + "packets and connections. both: alternates between the two."
    )
    .choice(\.kills, ["silence": [.silence], "close": [.close], "both": Kill.allCases])
    .of([.detect, .compare]),
    Row(
      "--victims N",
      "How many nodes to kill at the same moment; for partition, silently and as the split begins."
    )
    .takes("a whole number less than that of the nodes, for detect at least 1") { options, value in
      let range = Options(scenario: options.scenario).victims...99_999
      options.victims = try ValueText.count(value.text()).taken(range.contains)
    }
    .otherwise { "\($0.victims)" }
    .of([.detect, .partition]),
    Row(
      "--shape SIDES",
      "The number of nodes on each side, such as 32/32 or 20/20/24; or the fraction on the first "
        + "of two sides, such as 0.25."
    )
    .takes("numbers of nodes such as 32/32, or a fraction above 0 and below 1", or: "0.5") {
      $0.shape = try PartitionShape($1.text()).taken()
    }
    .of([.partition]),
    Row("--length TIME", "How long the network stays split.")
      .duration(\.length, "1s..100h", "120s or 24h").of([.partition]),
    Row(
      "--one-way-cuts N",
      "Cuts this many links in one direction, each between two nodes. It picks other links every "
        + "minute."
    )
    .count(\.oneWayCuts, 0...10_000).of([.idle], on: .simulated),
    Row("--checks", "Checks all protocol invariants during the run, as simulate does.")
      .sets(\.checks).of([.idle], on: .simulated),
    Row("--rate N", "The number of updates or broadcasts per second.")
      .count(\.rate, 1...1_000_000).of([.throughput, .messages]),
    Row("--expiry TIME", "How long nodes list a member that left or is down.")
      .duration(\.expiry, "100ms..24h", "60s").otherwise { _ in "60s" }
      .of([.detect, .partition, .churn]),
  ]

  private static let ofMessages = [
    Row("--size BYTES", "The size of each broadcast; 8 of its bytes are its number.")
      .takes("a number of bytes from 8 to 1MiB, such as 100 or 4KiB", or: "100") {
        $0.valueSize = try ValueText.size($1.text()).taken((8...1_048_576).contains)
      },
    Row(
      "--count N",
      "Sends N broadcasts in a row, as fast as the node takes them, in place of --rate and "
        + "--duration."
    )
    .count(\.burstCount, 1...100_000_000),
    Row(
      "--probes",
      "Afterwards times another topic, a state update, send and ask, 30 times each, and up to 3 "
        + "crashes: first under the same load, then without it. Last come messages of 1 MiB."
    )
    .sets(\.hasProbes),
    Row(
      "--speed",
      "In place of broadcasts, times one send after the other between two processes, of 1 KiB and "
        + "of 1 MiB, beside a plain TCP socket."
    )
    .sets(\.comparesWithTCP),
    Row("--speed-peer ADDRESS", "Runs as the second process of --speed, which starts it.")
      .takes("the address of the first process", or: "none") { $0.speedSender = try $1.text() },
  ].map { $0.of([.messages]) }

  private static let ofSimulate = [
    Row(
      "--seeds N",
      "Runs this many seeds, starting at --seed or at a random one, and prints a summary."
    )
    .count(\.givenSeeds, 1...1_000_000_000, or: "1"),
    Row("--jobs N", "The number of threads. It doesn't change the results.")
      .count(\.givenJobs, 1...1_024, or: "one per processor"),
    Row("--keep-going", "Continues with the other seeds after a failure.").sets(\.keepsGoing),
  ].map { $0.of([.simulate]) }

  private static let ofDebugging = [
    Row(
      "--fault NAME",
      "Injects a fault into the engine, which the run should find. Needs a build with faults."
    )
    .takes("a name from --list-faults") {
      $0.plantedFault = try PlantedFault(rawValue: $1.text()).taken()
    }
    .of([.simulate, .simulateLocks, .simulateMessages]),
    Row("--list-faults", "Lists the faults that can be injected, and runs nothing.")
      .sets(\.listsFaults).of([.simulate]),
    Row("--trace", "Prints each event on its own line, for one seed.").sets(\.traces)
      .of([.simulate, .simulateLocks]),
  ]

  private static let ofShard = [
    Row(
      "--algorithm NAME",
      "The algorithm to measure; ring is measured once for each value of --tokens."
    )
    .takes("ring, rendezvous, multiprobe or all", or: "all") { options, value in
      let name = try value.text()
      options.algorithms =
        try name == "all" ? ShardAlgorithm.allCases : [ShardAlgorithm(rawValue: name).taken()]
    },
    Row(
      "--tokens N,…",
      "How many tokens a node of weight 100 has on the ring; several values give several rings."
    )
    .takes("whole numbers from 1 to 4096 such as 256 or 128,256", or: "256,512") {
      $0.tokens = try ValueText.counts($1.text(), in: 1...4_096).taken()
    },
    Row("--weights N,…", "The weights of the nodes, assigned in turn; 100 is the normal weight.")
      .takes("whole numbers from 1 to 10000 such as 100 or 100,100,300", or: "100") {
        $0.weights = try ValueText.counts($1.text(), in: 1...10_000).taken()
      },
  ].map { $0.of([.shard]) }

  private static let ofBench = [
    Row("--only NAME", "Runs one benchmark, or a family such as shard.owner.")
      .takes("a name such as shard.owner.ring-256, or a family such as shard.owner", or: "all") {
        let name = try $1.text()
        $0.only = name == "all" ? nil : name
      },
    Row(
      "--check FILE",
      "Fails if an operation takes over 2 % more instructions, allocations or bytes than in FILE."
    )
    .file(\.checkPath, "the name of a file that --record has written"),
    Row("--record FILE", "Writes the counts of all benchmarks to FILE, for --check.")
      .file(\.recordPath),
    Row(
      "--operations N",
      "Only repeats each operation N times, for a profiler, and prints what it allocated."
    )
    .count(\.operations, 0...1_000_000_000),
  ].map { $0.of([.bench]) }

  private static let ofReport = [
    Row(
      "--json FILE",
      "Also writes the results and failures to FILE as one JSON object. A run that doesn't finish "
        + "leaves FILE empty."
    )
    .file(\.jsonPath)
  ]
}
