import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of how the scenarios measure and report faults in simulated clusters.
@Suite(.computing, .timeLimit(.minutes(15))) struct FaultScenarioTests {
  private func options(_ scenario: Scenario, nodes: Int = 8) -> Options {
    var options = Options(scenario: scenario)
    options.givenNodes = nodes
    options.givenRuns = 2
    options.givenDuration = .seconds(20)
    options.expiry = .seconds(10)
    options.length = .seconds(10)
    return options
  }

  private func measure(_ options: Options) throws -> Outcome {
    let progress = Progress(isTerminal: false, write: { _ in })
    return try Evaluation.measure(Measurement(options: options, progress: progress))
  }

  /// Measures like `measure(_:)`, but calls `prepare` on each new cluster.
  private func measure(
    _ options: Options,
    _ prepare: @escaping (SimulatedCluster) -> Void
  ) throws -> Outcome {
    let progress = Progress(isTerminal: false, write: { _ in })
    let measurement = Measurement(options: options, progress: progress) { options, seed in
      let cluster = SimulatedCluster(options, seed: seed)
      prepare(cluster)
      return cluster
    }
    return try Evaluation.measure(measurement)
  }

  private func figure(_ outcome: Outcome, _ name: String) -> JSON? {
    outcome.figures.first { $0.name == name }?.value
  }

  private func median(_ outcome: Outcome, _ name: String) -> Double? {
    guard case .object(let members) = figure(outcome, name),
      case .number(let value)? = members.first?.value
    else { return nil }
    return value
  }

  @Test func `detection times are reported separately for each kill mode`() throws {
    var options = options(.detect)
    options.kills = KillMode.allCases
    let outcome = try measure(options)
    #expect(outcome.failures.isEmpty)
    let silence = try #require(median(outcome, "silence_detection_all_ms"))
    let close = try #require(median(outcome, "close_detection_all_ms"))
    #expect(silence > 500 && silence < 10_000)
    #expect(close > 0 && close < 10_000)
    #expect(try #require(median(outcome, "detection_first_ms")) <= max(silence, close))
  }

  @Test func `the only survivor of three nodes declares both others down`() throws {
    var options = options(.detect, nodes: 3)
    options.victims = 2
    let outcome = try measure(options)
    #expect(outcome.failures.isEmpty)
    #expect(figure(outcome, "false_down") == .integer(0))
    #expect(try #require(median(outcome, "detection_all_ms")) > 500)
  }

  @Test func `a run doesn't converge if the survivors never report the crash`() throws {
    var options = options(.detect)
    options.givenRuns = 1
    options.interval = .milliseconds(100)
    // The nodes pause while the cluster is still settling, long before the timeout.
    let outcome = try measure(options) { cluster in
      cluster.simulation.schedule(at: .zero + .seconds(1)) { simulation in
        for node in 0..<8 { simulation.pause(node) }
      }
    }
    #expect(outcome.failures.count == 1)
    #expect(outcome.failures.first?.contains("did not report the crash within 30s") == true)
    #expect(figure(outcome, "converged") == .number(0))
  }

  @Test func `declaring a running member down counts as a false positive`() throws {
    var options = options(.idle)
    options.givenDuration = .seconds(30)
    let outcome = try measure(options) { cluster in
      cluster.simulation.schedule(at: .zero + .seconds(10)) { $0.isolate([7]) }
    }
    let count = try #require(outcome.json["false_down"])
    // Seven nodes declare the isolated node down, and it declares all seven down.
    #expect(count == 14)
    #expect(outcome.failures.count { $0.contains("down") } == 1)
  }

  @Test func `one-way link cuts don't get a member declared down`() throws {
    var options = options(.idle)
    options.oneWayCuts = 8
    let outcome = try measure(options)
    #expect(outcome.failures.isEmpty)
  }

  @Test(.slow) func `a partition gets only the other side declared down`() throws {
    var options = options(.partition)
    options.shape = .sides([5, 3])
    var reports = 0
    var clusters: [SimulatedCluster] = []
    let outcome = try measure(options) { clusters.append($0) }
    for cluster in clusters { reports += cluster.downReports.count }
    #expect(outcome.failures.isEmpty)
    // In each run, the five nodes declare the other three down, and vice versa.
    #expect(reports == 2 * 2 * 15)
    #expect(try #require(median(outcome, "heal_ms")) > 0)
  }

  @Test(.slow) func `a node that crashes at a partition is declared down once, then expires`()
    throws
  {
    var options = options(.partition)
    options.victims = 1
    options.shape = .sides([6, 2])
    options.givenRuns = 4
    options.loss = 0.05
    let outcome = try measure(options)
    #expect(outcome.failures.isEmpty)
    #expect(figure(outcome, "ghosts") == .integer(0))
    #expect(figure(outcome, "repeated_down") == .integer(0))
  }

  @Test(.slow) func `a partition that doesn't heal is reported as a failure`() throws {
    var options = options(.partition)
    options.givenRuns = 1
    let outcome = try measure(options) { cluster in
      // The scenario heals the existing cuts only once, so keep adding new ones.
      for second in 20..<60 {
        cluster.simulation.schedule(at: .zero + .seconds(second)) { $0.isolate([7]) }
      }
    }
    #expect(outcome.failures.contains { $0.contains("did not") })
  }

  @Test(.slow) func `every fault scenario gives the same results for the same seed`() throws {
    for scenario in [Scenario.detect, .partition] {
      var options = options(scenario)
      options.givenDuration = .seconds(10)
      options.rate = 100
      let first = try measure(options).figures.map(\.value)
      #expect(try first == measure(options).figures.map(\.value), "\(scenario)")
    }
  }

  @Test func `reaching less than 90 percent of the requested rate is a failure`() {
    #expect(Experiment.shortfall(1, 900, in: 10, of: 100) == nil)
    #expect(
      Experiment.shortfall(2, 899, in: 10, of: 100)
        == "run 2: only 90 updates/s, less than 90 % of 100"
    )
  }

  @Test func `an update takes over five times as long without pushes`() throws {
    var options = options(.propagate, nodes: 16)
    let pushed = try measure(options)
    options.push = .off
    let pulled = try measure(options)
    #expect(figure(pushed, "share_without_push") == .number(0))
    #expect(figure(pulled, "share_without_push") == .number(1))
    #expect(figure(pulled, "hops") == .null)
    let time = try #require(median(pulled, "propagation_ms"))
    #expect(try time > 5 * #require(median(pushed, "propagation_ms")))
  }

  @Test func `a down report is a false positive unless that instance has already stopped`() {
    let cluster = SimulatedCluster(options(.detect), seed: 1)
    let node = cluster.start("a")
    var deaths = StopTimes()
    let member = cluster.id(of: node)
    let early = DownReport(time: .zero, node: 1, member: member)
    #expect(deaths.falsePositives(in: [early]).count == 1)
    deaths.record(node, of: cluster)
    #expect(deaths.falsePositives(in: [early]).isEmpty)
    let other = DownReport(
      time: .zero,
      node: 1,
      member: MemberID(name: "a", generation: member.generation + 1)
    )
    #expect(deaths.falsePositives(in: [early, other]).count == 1)
  }

  @Test func `the peak is the most packets that any node sent within one second`() {
    var meter = PeakMeter()
    #expect(meter.peak(of: [0]) == nil)
    for step in 0...40 {
      let now = Instant.zero + .milliseconds(step * 100)
      #expect(meter.isDue(now))
      // Node 0 sends 10 packets per second, plus a burst of 100 at 2 s.
      meter.add([0: step + (step >= 20 ? 100 : 0), 1: 2 * step], at: now)
    }
    #expect(!meter.isDue(.zero + .milliseconds(4_010)))
    #expect(meter.peak(of: [0]) == 110)
    #expect(meter.peak(of: [1]) == 20)
    #expect(meter.peak(of: [0, 1]) == 110)
  }
}
