import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine

/// Tests of the `compare-detection` scenario, which compares a model with documented results.
@Suite(.computing, .timeLimit(.minutes(15))) struct CompareDetectionTests {
  private func outcome(_ options: Options) throws -> Outcome {
    try Evaluation.measure(
      Measurement(options: options, progress: Progress(isTerminal: false, write: { _ in }))
    )
  }

  private func options(seed: UInt64 = 1) -> Options {
    var options = Options(scenario: .compareDetection)
    options.givenNodes = 16
    options.givenRuns = 2
    options.givenSeed = seed
    return options
  }

  /// The members of a figure that is an object.
  private func members(_ outcome: Outcome, _ name: String) -> [(name: String, value: JSON)] {
    guard case .object(let members) = outcome.figures.first(where: { $0.name == name })?.value
    else { return [] }
    return members
  }

  private func median(_ outcome: Outcome, _ nodes: String) throws -> Double {
    let times = try #require(members(outcome, "detection_s").first { $0.name == nodes }?.value)
    guard case .object(let members) = times, case .number(let median)? = members.first?.value
    else { throw CommandError("no median in \(times.text)") }
    return median
  }

  @Test(.slow) func `the scenario reproduces the documented medians and reports detection times`()
    throws
  {
    let options = options()
    let outcome = try outcome(options)
    #expect(outcome.failures.isEmpty)
    #expect(outcome.lines.allSatisfy { $0.count <= 80 }, "\(outcome.lines)")
    for name in ["documented_s", "reproduced_s", "difference", "false_down"] {
      #expect(members(outcome, name).map(\.name) == ["3", "8", "32", "64"], "\(name)")
    }
    #expect(members(outcome, "detection_s").map(\.name) == ["16"])
    for (_, value) in members(outcome, "difference") {
      guard case .number(let difference) = value else { throw CommandError("\(value)") }
      #expect(difference.magnitude <= 0.2)
    }
    #expect(Evaluation.heading(options).allSatisfy { $0.count <= 80 })
  }

  @Test(.slow) func `the same seed gives the same results, and another seed gives different ones`()
    throws
  {
    let first = try outcome(options())
    #expect(try first.figures.map(\.value) == outcome(options()).figures.map(\.value))
    #expect(try first.figures.map(\.value) != outcome(options(seed: 2)).figures.map(\.value))
  }

  @Test(.slow) func `detection times scale with the interval, except in the documented cases`()
    throws
  {
    var options = options()
    let usual = try outcome(options)
    options.interval = .milliseconds(100)
    let short = try outcome(options)
    #expect(try (median(short, "16") * 5 / median(usual, "16") - 1).magnitude < 1e-9)
    #expect(usual.figures[1].value == short.figures[1].value)
  }

  @Test func `a median that deviates by more than 20 percent is a failure`() {
    #expect(CompareDetection.deviationFailure(80.1, 100, nodes: 8) == nil)
    #expect(CompareDetection.deviationFailure(119.9, 100, nodes: 8) == nil)
    #expect(CompareDetection.deviationFailure(79, 100, nodes: 8)?.contains("-21.0 % off") == true)
    #expect(CompareDetection.deviationFailure(121, 100, nodes: 8)?.contains("21.0 % off") == true)
  }

  @Test func `network options and more than 1024 nodes are rejected`() throws {
    #expect(Options(scenario: .compareDetection).nodes == 256)
    for argument in ["--network=simulated", "--loss=0.1", "--latency=5ms", "--loops=2"] {
      #expect(throws: UsageError.self) {
        try Command(arguments: ["compare-detection", argument])
      }
    }
    let largest = ["compare-detection", "--nodes=1024"]
    #expect(throws: Never.self) { try Command(arguments: largest) }
    #expect(throws: UsageError.self) {
      try Command(arguments: ["compare-detection", "--nodes=1025"])
    }
  }
}
