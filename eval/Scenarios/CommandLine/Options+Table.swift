internal import GrapevineCommandLine
internal import GrapevineCore

/// Defines the name, help text and parser of every command-line option of `eval`.
extension Options {
  private typealias Row = Option<Options>

  /// All options, in the order in which the help lists them.
  static let table: [Option<Options>] =
    generalOptions + zoneOptions + workloadOptions + faultOptions + messageOptions + simulateOptions
    + debuggingOptions + shardOptions + benchOptions
    + outputOptions

  private static let generalOptions = [
    Row(
      "--network NAME",
      "simulated: a virtual clock and network; the same seed gives the same run. loopback: real "
        + "UDP and TCP sockets on 127.0.0.1, with all nodes in this process."
    )
    .choice(\.network, ["simulated": .simulated, "loopback": .loopback])
    .only(for: Scenario.withNetwork),
    Row("--nodes N", "The number of nodes.")
      .remark(for: .sync, "it includes the new node.")
      .remark(for: .report, "it is the size of the largest cluster.")
      .remark(for: .survey, "it is the largest size, from 3 to 1000.")
      .accepts("a whole number from 2 to 100000, for simulate 1 to 1000") { options, value in
        let range = options.scenario == .simulate ? 1...1_000 : 2...100_000
        options.givenNodes = try ValueText.count(value.text()).validated(range.contains)
      }
      .describingDefault {
        switch $0.scenario {
        case .simulate: "random, 1 to 100"
        case .sync: "2, with --live 64"
        default: "\($0.nodes)"
        }
      }
      .only(
        for: Scenario.allCases.filter { !(Scenario.fixed + Scenario.seededTrials).contains($0) }
      ),
    Row("--runs N", "How many times to repeat the measurement.")
      .remark(for: .survey, "it is the number of clusters.")
      .count(\.givenRuns, 1...100_000).describingDefault { "\($0.runs)" }.only(
        for: Scenario.withRuns
      ),
    Row("--seed N", "The seed of all random choices, those of the simulated network included.")
      .accepts("a whole number from 0 to 18446744073709551615, also as 0x…, or a full commit hash")
    {
      $0.givenSeed = try ValueText.seed($1.text()).validated()
    }
      .describingDefault { $0.scenario == .simulate ? "0, or random with --seeds" : "\($0.seed)" }
      .only(
        for: Scenario.allCases.filter {
          !(Scenario.fixed + [.ring, .exits, .peers, .reads]).contains($0)
        }
      ),
    Row("--interval TIME", "The gossip interval of all nodes.")
      .duration(\.interval, "10ms..60min", "500ms or 2s").only(for: Scenario.configurable),
    Row(
      "--loss SHARE",
      "The fraction of packets to drop at random. In the simulator, streams lose packets, too, and "
        + "take longer."
    )
    .accepts("a number from 0 to 0.9, such as 0.25", default: "0") {
      $0.loss = try ValueText.decimal($1.text()).validated((0...0.9).contains)
    }
    .only(for: Scenario.withNetwork + [.zones]),
    Row(
      "--latency TIME",
      "The one-way latency: 1ms for all packets, or a range such as 1ms..5ms to pick from evenly."
    )
    .accepts("a duration up to 10s, such as 1ms, or a range such as 1ms..5ms", default: "1ms") {
      $0.latency = try ValueText.durations($1.text()).validated { $0.upperBound <= .seconds(10) }
    }
    .only(for: Scenario.withNetwork.filter { $0 != .messages } + [.scale, .zones], on: .simulated),
    Row(
      "--link-speed SPEED",
      "The speed of each node's link in each direction, once the cluster has formed. A link queues "
        + "200 ms of traffic plus 4,000 bytes, and drops further packets."
    )
    .accepts("a speed from 8kbit to 100Gbit, such as 500kbit or 1Mbit", default: "no limit") {
      $0.linkSpeed = try LinkSpeed($1.text()).validated()
    }
    .only(for: Scenario.withWorkload, on: .simulated),
    Row("--loops N", "The number of event loops that the nodes share; each has one thread.")
      .count(\.loops, 1...1_024).only(for: Scenario.withNetwork, on: .loopback),
    Row(
      "--tcp-only",
      "Sends everything over TCP. The nodes still count packets with UDP headers; only the "
        + "kernel's figures are exact."
    )
    .flag(\.isTCPOnly).only(for: Scenario.withNetwork, on: .loopback),
    Row(
      "--grpc FOLDER",
      "Gives each node a gRPC server under mutual TLS. FOLDER has ca.pem, and node.pem with "
        + "node.key for 127.0.0.1. Needs a build with the trait GRPC."
    )
    .file(\.grpcFolder, "the name of a folder").only(for: Scenario.withNetwork, on: .loopback),
    Row(
      "--push on|off",
      "on: sends each change along a tree of nodes at once. off: leaves it to heartbeats and pulls."
    )
    .choice(\.push, ["on": .tree, "off": .off])
    .only(for: Scenario.withNetwork),
  ]

  private static let zoneOptions: [Row] = [
    Row("--zones N", "Puts the nodes into this many zones in turn; --latency applies within each.")
      .count(\.zoneCount, 2...ZoneIndex.limit)
      .describingDefault { $0.zoneCount == 0 ? "none" : "\($0.zoneCount)" },
    Row("--zone-latency TIME", "The one-way latency between two zones.")
      .duration(\.zoneLatency, "1ms..10s", "2ms or 80ms"),
  ].map { $0.only(for: Scenario.withZones, on: .simulated) }

  private static let workloadOptions = [
    Row("--duration TIME", "How long to watch the cluster or keep it busy.")
      .remark(for: .simulate, "it is how long faults occur.")
      .duration(\.duration, "1s..100h", "30s, 2min or 24h")
      .describingDefault { options in
        if options.scenario == .simulate { return "60s" }
        let times = Network.allCases.map { options.defaultDuration(on: $0).text }
        return times[0] == times[1] ? times[0] : "\(times[0]) simulated, \(times[1]) loopback"
      }
      .only(for: [.idle, .load, .simulate, .compare, .messages, .peers]),
    Row("--member-of ADDRESS", "Runs as one process of exits, which starts it.")
      .accepts("the address of another process", default: "none") { $0.exitSeed = try $1.text() }
      .only(for: [.exits]),
    Row("--member NAME", "Internal: peers starts each Grapevine process with this option.")
      .accepts("a name", default: "none") { $0.memberName = try $1.text() }.only(for: [.peers]),
    Row("--writers N", "How many nodes write steadily, each at --rate: a number, or all.")
      .accepts("all or a whole number up to that of the nodes, for load at least 1") {
        options,
        value in
        let (text, range) = (try value.text(), (options.scenario == .load ? 1 : 0)...100_000)
        options.writers = try text == "all" ? nil : ValueText.count(text).validated(range.contains)
      }
      .describingDefault { $0.writers.map { "\($0)" } ?? "all" }
      .only(for: Scenario.withWorkload),
    Row("--keys N", "The number of keys. Each of --writers overwrites this many in turn.")
      .count(\.keyCount, 1...1_000_000)
      .only(for: [.sync, .shard, .ring, .reads] + Scenario.withWorkload),
    Row("--value-size BYTES", "The size of each value.")
      .remark(for: .propagate, "it applies to the timed update.")
      .remark(for: .detect, "it applies to the background writes.")
      .accepts("a number of bytes up to 1MiB, such as 100 or 4KiB") {
        $0.valueSize = try ValueText.size($1.text()).validated((0...1_048_576).contains)
      }
      .describingDefault { $0.scenario == .propagate ? "about 15" : "\($0.valueSize)" }
      .only(for: [.sync] + Scenario.withWorkload),
    Row("--big-value BYTES", "Makes one of the values this large.")
      .accepts("a number of bytes up to 1MiB, such as 64KiB") {
        $0.bigValueSize = try ValueText.size($1.text()).validated((0...1_048_576).contains)
      }
      .only(for: [.sync]),
    Row(
      "--live",
      "Sets the keys on one node of a running cluster and waits until all nodes have them."
    )
    .flag(\.isLive).only(for: [.sync]),
  ]

  private static let faultOptions = [
    Row(
      "--kill KIND",
      "silence: the host dies and nothing answers. close: the process dies and its host refuses "
        + "packets and connections. both: alternates between the two."
    )
    .choice(\.kills, ["silence": [.silence], "close": [.close], "both": KillMode.allCases])
    .only(for: [.detect, .compare]),
    Row("--victims N", "How many nodes to kill at the same moment.")
      .remark(for: .partition, "they die silently as the split begins.")
      .accepts("a whole number less than that of the nodes, for detect at least 1") {
        options,
        value in
        let range = Options(scenario: options.scenario).victims...99_999
        options.victims = try ValueText.count(value.text()).validated(range.contains)
      }
      .describingDefault { "\($0.victims)" }
      .only(for: [.detect, .partition]),
    Row(
      "--shape SIDES",
      "The number of nodes on each side, such as 32/32 or 20/20/24; or the fraction on the first "
        + "of two sides, such as 0.25."
    )
    .accepts("numbers of nodes such as 32/32, or a fraction above 0 and below 1", default: "0.5") {
      $0.shape = try PartitionShape($1.text()).validated()
    }
    .only(for: [.partition]),
    Row("--length TIME", "How long the network stays split.")
      .duration(\.length, "1s..100h", "120s or 24h").only(for: [.partition]),
    Row(
      "--one-way-cuts N",
      "Cuts this many links in one direction, each between two nodes. It picks other links every "
        + "minute."
    )
    .count(\.oneWayCuts, 0...10_000).only(for: [.idle], on: .simulated),
    Row("--checks", "Checks all protocol invariants during the run, as simulate does.")
      .flag(\.runsChecks).only(for: [.idle], on: .simulated),
    Row("--rate N", "The number of updates or broadcasts per second, of each node that writes.")
      .remark(for: .zones, "it is the rate of the whole busy cluster.")
      .count(\.rate, 1...1_000_000).only(
        for: [.messages, .zones] + Scenario.withWorkload
      ),
    Row("--expiry TIME", "How long nodes list a member that left or is down.")
      .duration(\.expiry, "100ms..24h", "60s").describingDefault { _ in "60s" }
      .only(for: [.detect, .partition]),
  ]

  private static let messageOptions = [
    Row("--size BYTES", "The size of each broadcast; 8 of its bytes are its number.")
      .accepts("a number of bytes from 8 to 1MiB, such as 100 or 4KiB", default: "100") {
        $0.valueSize = try ValueText.size($1.text()).validated((8...1_048_576).contains)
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
    .flag(\.hasProbes),
    Row(
      "--speed",
      "In place of broadcasts, times one send after the other between two processes, of 1 KiB and "
        + "of 1 MiB, beside a plain TCP socket. Then times 64 concurrent askers beside Erlang, "
        + "and a sharded ask among three processes."
    )
    .flag(\.comparesWithTCP),
    Row(
      "--overload",
      "In place of broadcasts, offers a service three times its capacity for 30 s, through send, "
        + "ask and a sharded ask."
    )
    .flag(\.overloadsCalls),
    Row("--speed-peer ADDRESS", "Runs as the second process of --speed, which starts it.")
      .accepts("the address of the first process", default: "none") {
        $0.speedSender = try $1.text()
      },
    Row("--shard-peer PEER", "Runs as a server of --speed, which starts it.")
      .accepts("NUMBER@ADDRESS", default: "none") { $0.shardPeer = try $1.text() },
  ].map { $0.only(for: [.messages]) }

  private static let simulateOptions = [
    Row(
      "--seeds N",
      "Runs this many seeds, starting at --seed or at a random one, and prints a summary."
    )
    .count(\.givenSeeds, 1...1_000_000_000, default: "1"),
    Row("--keep-going", "Continues with the other seeds after a failure.").flag(\.keepsGoing),
  ].map { $0.only(for: [.simulate]) }

  private static let debuggingOptions = [
    Row("--jobs N", "The number of threads. It doesn't change the results.")
      .count(\.givenJobs, 1...1_024, default: "one per processor").only(for: [.simulate, .survey]),
    Row(
      "--fault NAME",
      "Injects a fault into the engine, which the run should find. Needs a build with faults."
    )
    .accepts("a name from --list-faults") {
      $0.mutation = try Mutation(rawValue: $1.text()).validated()
    }
    .only(for: [.simulate, .simulateLocks, .simulateMessages, .simulateMaps, .surveyServices]),
    Row("--list-faults", "Lists the faults that can be injected, and runs nothing.")
      .flag(\.listsFaults).only(for: [.simulate]),
    Row("--trace", "Prints each event on its own line, for one seed.").flag(\.printsTrace)
      .only(for: [.simulate, .simulateLocks, .surveyServices]),
    Row("--majority", "Runs rings with majorityOf.")
      .flag(\.usesMajority).only(for: [.simulateLocks]),
    Row("--islands", "Runs elections behind a slow DNS instead, with cold starts and reboots.")
      .flag(\.drawsIslands).only(for: [.simulateLocks]),
    Row("--bad-days", "Puts up to a third of the members in trouble, or breaks a link of zones.")
      .flag(\.drawsBadDays).only(for: [.survey]),
    Row("--bank", "Runs banks whose servers keep changing, and checks that no deposit is lost.")
      .flag(\.drawsBanks).only(for: [.surveyServices]),
  ]

  private static let shardOptions = [
    Row(
      "--algorithm NAME",
      "The algorithm to measure; ring is measured once for each value of --tokens."
    )
    .accepts("ring, rendezvous, multiprobe or all", default: "all") { options, value in
      let name = try value.text()
      options.algorithms =
        try name == "all" ? ShardAlgorithm.allCases : [ShardAlgorithm(rawValue: name).validated()]
    },
    Row(
      "--tokens N,…",
      "How many tokens a node of weight 100 has on the ring; several values give several rings."
    )
    .accepts("whole numbers from 1 to 4096 such as 256 or 128,256", default: "256,512") {
      $0.tokens = try ValueText.counts($1.text(), in: 1...4_096).validated()
    },
    Row("--weights N,…", "The weights of the nodes, assigned in turn; 100 is the normal weight.")
      .accepts("whole numbers from 1 to 10000 such as 100 or 100,100,300", default: "100") {
        $0.weights = try ValueText.counts($1.text(), in: 1...10_000).validated()
      },
  ].map { $0.only(for: [.shard]) }

  private static let benchOptions = [
    Row("--only NAME", "Runs one benchmark, or a family such as shard.owner.")
      .accepts(
        "a name such as shard.owner.ring-256, or a family such as shard.owner",
        default: "all"
      ) {
        let name = try $1.text()
        $0.benchmarkFilter = name == "all" ? nil : name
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
  ].map { $0.only(for: [.bench]) }

  private static let outputOptions = [
    Row(
      "--json FILE",
      "Also writes the results and failures to FILE as one JSON object. A run that doesn't finish "
        + "leaves FILE empty. With -, standard output has only the JSON."
    )
    .file(\.jsonPath)
  ]
}
