import TestSupport
import GrapevineTrials
import GrapevineSimulation
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite(.computing) struct SimulateMessagesTests {
  @Test(.slow) func `the replay command for a seed runs that seed's trial`() throws {
    let words = try options("simulate-messages").command(repeating: 3).split(separator: " ").map(
      String.init
    )
    let given = try options("simulate-messages", "--seed=3", "--runs=1")
    #expect(try Command(arguments: Array(words[5...])) == .run(given))
    let progress = Progress(isTerminal: false, write: { _ in })
    let outcome = try Program.measure(Measurement(options: given, progress: progress))
    let report = try MessageTrial(seed: 3).run()
    #expect(outcome.json["passed"] == 1)
    #expect(outcome.json["deliveries"] == Double(report.deliveries))
  }

  @Test func `the replay command keeps the scenario`() throws {
    let command = try options("simulate-locks", "--runs=9").command(repeating: 3)
    #expect(command == "swift run -c release eval simulate-locks --runs 1 --seed 3")
  }

  @Test(arguments: ["--nodes=5", "--loss=0.1", "--duration=5s"])
  func `options that the seed determines are rejected`(argument: String) {
    #expect(failure(["simulate-messages", argument])?.contains("doesn't apply") == true)
  }
}
