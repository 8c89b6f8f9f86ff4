import TestSupport

@testable import GrapevineCommandLine
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import eval

/// Runs the scenarios on small clusters with real sockets.
@Suite(.slow, .inTurn, .serialized, .timeLimit(.minutes(1))) struct LoopbackTests {
  private func options(_ scenario: Scenario, nodes: Int) -> Options {
    var options = Options(scenario: scenario)
    options.network = .loopback
    options.givenNodes = nodes
    options.givenRuns = 1
    options.givenDuration = .seconds(1)
    options.interval = .milliseconds(50)
    options.keyCount = 500
    options.length = .seconds(1)
    options.expiry = .milliseconds(200)
    options.rate = 200
    options.kills = KillMode.allCases
    return options
  }

  private func measure(_ options: Options) async throws -> Outcome {
    try await BlockingThread.run {
      let progress = Progress(isTerminal: false, write: { _ in })
      return try Program.measureNested(options, progress)
    }
  }

  @Test(arguments: Scenario.withNetwork.filter { $0 != .messages })
  func `each scenario converges although some packets are lost`(scenario: Scenario) async throws {
    var options = options(scenario, nodes: 4)
    options.loss = 0.1
    options.loops = 2
    options.isLive = scenario == .sync
    // How fast a debug build writes depends on the machine; the stage `speed` checks the rate.
    let failures = try await measure(options).failures.filter { !$0.contains("less than 90 %") }
    #expect(failures.isEmpty)
  }

  @Test func `down reports are recorded in chronological order`() async throws {
    let options = options(.detect, nodes: 4)
    let times = try await BlockingThread.run {
      let cluster = try LoopbackCluster(options, seed: 1)
      let progress = Progress(isTerminal: false, write: { _ in })
      _ = try Detect(Measurement(options: options, progress: progress) { _, _ in cluster }).run()
      return cluster.downReports.map(\.time)
    }
    #expect(times.count >= 3 && times == times.sorted())
  }

  @Test func `idle nodes have nonzero traffic and processor time`() async throws {
    let outcome = try await measure(options(.idle, nodes: 3))
    let names = ["bytes_per_node_per_s", "packets_per_node_per_s", "cpu_s_per_node_per_s"]
    for (name, value) in outcome.figures where names.contains(name) {
      guard case .number(let number) = value else {
        Issue.record("\(name) is \(value.text)")
        continue
      }
      #expect(number > 0, "\(name)")
    }
  }

  @Test func `load sees writes arrive, and measures processor time`() async throws {
    let figures = try await measure(options(.load, nodes: 5).with { $0.rate = 10 }).json
    #expect(figures["observers"] == 4)
    #expect(try #require(figures["update_bytes_per_node_per_s"]) > 0)
    #expect(try #require(figures["cpu_s_per_node_per_s"]) > 0)
  }

  @Test func `sync transfers all state to a new node, including a large value`() async throws {
    var options = options(.sync, nodes: 3)
    options.bigValueSize = 200_000
    let outcome = try await measure(options)
    #expect(outcome.failures.isEmpty)
    let bytes = try #require(outcome.json["bytes"])
    #expect(bytes > 250_000)
  }
}
