import TestSupport
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the `compare` scenario, which measures several configurations side by side.
@Suite(.computing, .timeLimit(.minutes(15))) struct CompareTests {
  private func outcome(_ options: Options) throws -> Outcome {
    try Program.measureNested(options, Progress(isTerminal: false, write: { _ in }))
  }

  /// Returns the options of a command line, or nil if it doesn't run a scenario.
  private func parsed(_ arguments: [String]) throws -> Options? {
    if case .run(let options) = try Command(arguments: arguments) { options } else { nil }
  }

  @Test func `compare and report take an optional operand with a default`() throws {
    #expect(try options("compare").comparison == .push)
    for set in ComparisonSet.allCases {
      #expect(try options("compare", set.rawValue, "--runs=3").comparison == set)
      #expect(Help.text(.compare).contains(set.rawValue))
    }
    #expect(Help.text(.compare).contains("eval compare [SET] [OPTIONS]"))
    #expect(Help.text(.report).contains("eval report [FILE.html] [OPTIONS]"))
    #expect(try options("report", "page.html").pagePath == "page.html")
    #expect(try options("report").pagePath == "report.html")
  }

  @Test(arguments: [
    (["compare", "loses"], "no set “loses” (did you mean losses?): the sets are push, intervals"),
    (["compare", "push", "losses"], "takes one SET, not both “push” and “losses”"),
    (["compare", "losses", "--loss=0.1"], "--loss doesn't apply to compare losses"),
    (["compare", "--nodes=8", "sizes"], "measures 16, 64, 151, 512 and 1024 nodes"),
    (["compare", "--push=off"], "--push doesn't apply to compare push"),
    (["compare", "intervals", "--interval=2s"], "measures intervals of 100ms"),
    (["compare", "push", "--victims=2"], "--victims doesn't apply to compare"),
    (["report", "a.html", "b.html"], "report takes one FILE.html"),
    (["report", ""], "the FILE.html of report is “”: it must be"),
    (["report", "--network=loopback"], "--network doesn't apply to report"),
    (["report", "--nodes=1"], "it must be a whole number from 2"),
    (["losses", "compare"], "there is no scenario “losses”"),
  ])
  func `invalid arguments of compare and report are rejected with an explanation`(
    arguments: [String],
    answer: String
  ) {
    #expect(failure(arguments)?.contains(answer) == true, "\(failure(arguments) ?? "taken")")
  }

  @Test func `the configurations of a set differ only in the option that the set varies`() throws {
    var base = try options("compare", "--seed=9")
    base.givenNodes = 32
    for set in ComparisonSet.allCases {
      let configurations = set.trials(base)
      #expect(Set(configurations.map(\.name)).count == configurations.count)
      for configuration in configurations {
        var back = configuration.options
        switch set {
        case .push: back.push = base.push
        case .intervals: back.interval = base.interval
        case .losses: back.loss = base.loss
        case .sizes: back.givenNodes = base.givenNodes
        }
        #expect(back == base, "\(configuration.name)")
      }
    }
    #expect(ComparisonSet.losses.trials(base).map(\.options.loss) == [0, 0.05, 0.1, 0.25])
    #expect(ComparisonSet.push.trials(base).map(\.options.push) == [.tree, .off])
  }

  @Test func `large clusters get fewer runs, and never more than requested`() {
    func runs(_ runs: Int, _ nodes: Int) -> Int {
      let options = Options(scenario: .compare).with {
        ($0.givenRuns, $0.givenNodes) = (runs, nodes)
      }
      return options.forScenario(.detect).runs
    }
    #expect(runs(100, 16) == 100)
    #expect(runs(100, 64) == 100)
    #expect(runs(100, 151) == 42)
    #expect(runs(100, 1_024) == 6)
    #expect(runs(30, 1_024) == 5)
    #expect(runs(2, 1_024) == 2)
  }

  @Test(.slow)
  func `each row of the table matches the results of running its scenarios separately`() throws {
    let options = try options("compare", "losses", "--nodes=6", "--runs=2", "--duration=5s")
    let outcome = try outcome(options)
    #expect(outcome.failures.isEmpty)
    #expect(outcome.lines.allSatisfy { $0.count <= 80 }, "\(outcome.lines)")
    let names = ["loss 0 %", "loss 5 %", "loss 10 %", "loss 25 %"]
    for (line, name) in zip(outcome.lines.dropFirst(), names) {
      #expect(line.hasPrefix("\(name) ") && !line.contains(" - "), "\(line)")
    }
    guard case .array(let rows)? = outcome.figures.first?.value else {
      Issue.record("there are no configurations in \(outcome.figures)")
      return
    }
    #expect(rows.map { $0.member("name") } == names.map { .string($0) })
    for row in rows {
      let loss = try #require(row["loss"])
      for (scenario, figure) in [
        (Scenario.propagate, "propagation_ms"), (.detect, "detection_all_ms"),
        (.idle, "bytes_per_node_per_s"),
      ] {
        var alone = Options(scenario: scenario)
        alone.givenNodes = 6
        alone.givenRuns = 2
        alone.givenDuration = scenario == .idle ? .seconds(5) : nil
        alone.loss = loss
        let found = try #require(try self.outcome(alone).json.member(figure))
        #expect(row.member(figure) == found, "\(scenario) \(loss)")
      }
    }
  }

  @Test func `a failure is reported with the name of its configuration`() throws {
    let options = try options("compare", "push")
    var wrong = Outcome()
    wrong.failures = ["live members reported down: 2"]
    var trials = ComparisonSet.push.trials(options)
    trials[1].outcomes[.detect] = wrong
    let outcome = Compare.outcome(trials)
    #expect(
      outcome.failures == ["push off, detect: live members reported down: 2"]
    )
    #expect(outcome.lines[1].hasPrefix("push on") && outcome.lines[1].hasSuffix("-"))
  }

  @Test func `the commands printed in a report parse back to the same options`() throws {
    var base = Options(scenario: .report)
    base.givenNodes = 12
    base.givenRuns = 7
    base.givenSeed = 5
    for set in ComparisonSet.allCases {
      for configuration in set.trials(base) {
        for scenario in [Scenario.propagate, .idle, .detect] {
          let wanted = configuration.options.forScenario(scenario)
          let read = try #require(try parsed(wanted.arguments))
          #expect(read.nodes == wanted.nodes && read.runs == wanted.runs)
          #expect(read.loss == wanted.loss && read.interval == wanted.interval)
          #expect(read.push == wanted.push && read.seed == wanted.seed)
          #expect(read.scenario == scenario && read.duration == wanted.duration)
        }
      }
      let findings = Findings(base: base)
      let read = try #require(try parsed(findings.command(set)))
      #expect(read.comparison == set && read.runs == 7 && read.seed == 5)
      #expect(read.nodes == (set == .sizes ? 64 : 12))
    }
  }
}
