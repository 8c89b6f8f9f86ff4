import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine

@Suite struct CommandTests {
  @Test func `without a scenario, eval runs propagate with the defaults`() throws {
    let options = try options("--network=simulated")
    #expect(options == Options(scenario: .propagate))
    #expect(options.network == .simulated)
    #expect(options.nodes == 64)
    #expect(options.interval == .milliseconds(500))
    #expect(options.latency == .milliseconds(1) ... .milliseconds(1))
    #expect(options.loops == 1)
  }

  @Test(arguments: [("update", Scenario.propagate), ("discovery", .discover), ("idle", .idle)])
  func `a scenario is selected by its name or an alias`(name: String, scenario: Scenario) throws {
    #expect(try options(name).scenario == scenario)
  }

  @Test func `options go before or after the scenario, with a space or an equals sign`() throws {
    let options = try options("--nodes", "8", "sync", "--keys=50", "--live", "--network=loopback")
    #expect(options.scenario == .sync)
    #expect(options.nodes == 8)
    #expect(options.keyCount == 50)
    #expect(options.isLive)
    #expect(options.network == .loopback)
  }

  @Test func `each option with a value is parsed into its field`() throws {
    var expected = Options(scenario: .sync)
    expected.network = .simulated
    expected.givenNodes = 3
    expected.givenRuns = 7
    expected.givenSeed = 0xFF
    expected.interval = .milliseconds(200)
    expected.loss = 0.25
    expected.latency = .milliseconds(1) ... .milliseconds(5)
    expected.keyCount = 100_000
    expected.valueSize = 4_096
    expected.bigValueSize = 1_048_576
    expected.jsonPath = "x.json"
    let all = try options(
      "sync",
      "--network",
      "simulated",
      "--nodes",
      "3",
      "--runs",
      "7",
      "--seed",
      "0xff",
      "--interval",
      "200ms",
      "--loss",
      "0.25",
      "--latency",
      "1ms..5ms",
      "--keys",
      "100_000",
      "--value-size",
      "4KiB",
      "--big-value",
      "1MiB",
      "--json",
      "x.json"
    )
    #expect(all == expected)
    #expect(try options("idle", "--duration", "2min").duration == .seconds(120))
    #expect(try options("--network", "loopback", "--loops", "2").loops == 2)
  }

  @Test func `sync defaults to two nodes, and to 64 with --live`() throws {
    #expect(try options("sync").nodes == 2)
    #expect(try options("sync", "--live").nodes == 64)
    #expect(try options("sync", "--live", "--nodes", "8").nodes == 8)
  }

  @Test func `idle has a longer default duration on the simulated network`() throws {
    #expect(try options("idle").duration == .seconds(30))
    #expect(try options("idle", "--network", "loopback").duration == .seconds(10))
  }

  @Test(arguments: [
    ("propogate", "there is no scenario “propogate” (did you mean propagate?)"),
    ("frobnicate", "the scenarios are propagate, discover, bootstrap, detect, idle, sync"),
    ("--node=8", "eval has no option “--node” (did you mean --nodes?)"),
    ("--nodes=1", "--nodes is “1”: it must be a whole number from 2 to 100000"),
    ("--nodes=-8", "it must be a whole number"),
    ("--nodes=", "--nodes is “”: it must be a whole number"),
    ("--network=wifi", "it must be simulated or loopback"),
    ("--interval=500", "it must be a duration from 10ms to 60min, such as 500ms or 2s"),
    ("--interval=9ms", "it must be a duration from 10ms"),
    ("--loss=25%", "it must be a number from 0 to 0.9, such as 0.25"),
    ("--loss=nan", "it must be a number"),
    ("--latency=5ms..1ms", "or a range such as 1ms..5ms"),
    ("--seed=x", "it must be a whole number from 0 to"),
    ("--seed=0123456789abcdef0123456789abcdef0123456g", "or a full commit hash"),
    ("--json", "--json needs a value: --json FILE"),
    ("--loops=2", "--loops doesn't apply to the simulated network, only to --network loopback"),
    ("--victims=5", "--victims doesn't apply to propagate, only to detect, partition"),
  ])
  func `an invalid argument is rejected with a hint at the correct form`(
    argument: String,
    answer: String
  ) {
    #expect(failure([argument])?.contains(answer) == true, "\(failure([argument]) ?? "taken")")
  }

  @Test func `conflicting arguments are rejected`() {
    #expect(failure(["idle", "sync"])?.contains("one scenario") == true)
    #expect(failure(["--nodes=2", "--nodes=3"])?.contains("given twice") == true)
    #expect(failure(["sync", "--live=yes"])?.contains("takes no value") == true)
    #expect(failure(["--help=sync"]) == "--help takes no value")
    #expect(failure(["idle", "--runs=2"])?.contains("only to propagate") == true)
    #expect(failure(["sync", "--keys=1000000", "--value-size=1MiB"])?.contains("at most") == true)
    let latency = failure(["--network=loopback", "--latency=1ms"])
    #expect(latency?.contains("only to --network simulated") == true)
  }

  @Test func `the defaults in the help match the actual defaults`() throws {
    for scenario in Scenario.allCases {
      for option in Options.table where option.scenarios.contains(scenario) {
        let standard = option.defaultText(Options(scenario: scenario))
        // Some defaults are described in prose.
        guard option.needsValue, !standard.contains(" "), standard != "none" else {
          continue
        }
        var options = Options(scenario: scenario)
        try option.assign(&options, Argument(standard))
        let plain = Options(scenario: scenario)
        #expect(options.nodes == plain.nodes && options.runs == plain.runs)
        #expect(options.duration == plain.duration && options.keyCount == plain.keyCount)
        #expect(options.valueSize == plain.valueSize)
        options.givenValueSize = nil
        options.givenNodes = nil
        options.givenRuns = nil
        options.givenDuration = nil
        options.givenSeed = nil
        options.givenSeeds = nil
        #expect(options == plain, "\(option.name) of \(scenario)")
      }
    }
  }

  @Test func `the overview help fits on a screen, lists each scenario, and has valid examples`() {
    let text = Help.text(nil)
    #expect(text.split(separator: "\n", omittingEmptySubsequences: false).count <= 24)
    for scenario in Scenario.allCases { #expect(text.contains(scenario.rawValue)) }
    for (arguments, _) in Help.examples {
      #expect(text.contains(arguments))
      #expect(failure(arguments.split(separator: " ").map(String.init)) == nil, "\(arguments)")
    }
  }

  @Test func `help also works as a subcommand`() throws {
    #expect(try Command(arguments: ["help"]) == .help(nil))
    #expect(try Command(arguments: ["help", "all"]) == .fullHelp)
    #expect(try Command(arguments: ["help", "update", "--help"]) == .help(.propagate))
    #expect(failure(["help", "synk"])?.contains("no help on “synk” (did you mean sync?)") == true)
    #expect(failure(["--json", "x", "help"])?.contains("must be the first word") == true)
    #expect(failure(["help", "idle", "sync"]) == "help takes one scenario, or all")
  }

  @Test(arguments: [Scenario.sync, .report, .simulate, .propagate, .detect, .partition])
  func `a remark on one scenario appears only in its help and the full help`(_ owner: Scenario) {
    func hasRemark(_ help: String) -> Bool {
      let text = help.split(whereSeparator: \.isWhitespace).joined(separator: " ")
      return ["it", "they"].contains { text.contains("For \(owner.rawValue), \($0) ") }
    }
    #expect(Scenario.allCases.filter { hasRemark(Help.text($0)) } == [owner])
    #expect(hasRemark(Help.fullText))
  }

  @Test func `the help of peers names no scenario that shares its options`() {
    let words = Help.text(.peers).split { !$0.isLetter }
    #expect(Set(words).isDisjoint(with: ["sync", "report", "simulate"]))
  }

  @Test func `help explains each exit status`() {
    let lines = Help.fullText.split(separator: "\n").drop { $0 != "exit status:" }
    for status in 0...4 { #expect(lines.contains { $0.hasPrefix("  \(status) ") }) }
    #expect(lines.joined().contains("--check"))
  }

  @Test func `help explains every option within 80 columns`() throws {
    #expect(try Command(arguments: ["--help"]) == .help(nil))
    #expect(try Command(arguments: ["-h", "sync"]) == .help(.sync))
    let texts = [Help.text(nil), Help.fullText] + Scenario.allCases.map { Help.text($0) }
    for text in texts {
      #expect(text.split(separator: "\n").allSatisfy { $0.count <= 80 })
    }
    for option in Options.table {
      #expect(Help.fullText.contains(option.name))
      for scenario in Scenario.allCases {
        let isNamed = Help.text(scenario).contains("  \(option.name) ")
        #expect(isNamed == option.scenarios.contains(scenario))
      }
    }
  }
}
