import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the `processes` scenario, which mixes nodes in child processes with in-process nodes.
@Suite(.inTurn, .serialized, .timeLimit(.minutes(2))) struct ProcessesTests {
  @Test func `memory, traffic and crash detection are measured at both intervals`() async throws {
    var options = Options(scenario: .processes)
    options.givenNodes = 6
    options.givenDuration = .seconds(1)
    // Long enough that no process is starved of processor time for a whole interval.
    options.interval = .milliseconds(200)
    options.slowInterval = .milliseconds(300)
    let outcome = try await BlockingThread.run { [options] in
      let progress = Progress(isTerminal: false, write: { _ in })
      let measurement = Measurement(options: options, progress: progress) { options, seed in
        try LoopbackCluster(options, seed: seed)
      }
      return try Processes.run(measurement)
    }
    // A debug or sanitizer build may exceed the memory limit.
    #expect(outcome.failures.allSatisfy { $0.contains("bytes of memory") })
    #expect(outcome.lines.allSatisfy { $0.count <= 80 })
    var fields: [String] = []
    for prefix in ["", "slow_"] {
      fields += [
        "\(prefix)process_rss_bytes", "\(prefix)process_pss_bytes",
        "\(prefix)bytes_per_node_per_s",
        "\(prefix)packets_per_node_per_s", "\(prefix)stream_bytes_per_node_per_s",
        "\(prefix)detection_first_s",
        "\(prefix)detection_all_s", "\(prefix)false_down",
      ]
    }
    #expect(outcome.figures.map(\.name) == fields + ["slow_interval_ms"])
    for (name, value) in outcome.figures { #expect(value != .null, "\(name)") }
    #expect(outcome.lines.contains { $0.hasPrefix("Bytes are not compared") })
  }

  @Test(arguments: [
    (10, 46, 50, []),
    (10, 40, 50, []),
    (10, 39.9, 50, ["the slow interval finds a crash in 39.9 s, too soon to compare bytes"]),
    (10, 46, 50.1, ["at the slow interval a node sends 50.1 bytes/s, more than ckit's 50"]),
    (5, 20, 90, []),
  ])
  func `traffic is compared with ckit's only if crash detection is about as slow`(
    interval: Int,
    seconds: Double,
    bytes: Double,
    failures: [String]
  ) {
    let figures: JSON = ["detection_all_s": seconds, "bytes_per_node_per_s": bytes]
    #expect(Processes.ckitFailures(figures, at: .seconds(interval)) == failures)
  }

  @Test func `the scenario fails if a process exits before it is killed`() async throws {
    var options = Options(scenario: .processes)
    options.givenNodes = 5
    options.givenDuration = .seconds(1)
    options.interval = .milliseconds(100)
    let error = await #expect(throws: CommandError.self) {
      try await BlockingThread.run { [options] in
        let progress = Progress(isTerminal: false, write: { _ in })
        let measurement = Measurement(options: options, progress: progress) { options, seed in
          try LoopbackCluster(options, seed: seed)
        }
        let trial = try ProcessTrial(measurement)
        trial.processes[1].program.kill()
        _ = try trial.measure()
      }
    }
    #expect(error?.description.hasPrefix("process-2 ended before it was killed") == true)
  }

  @Test func `the scenario needs the loopback network and at least five nodes`() throws {
    #expect(try options("processes").network == .loopback)
    #expect(try options("processes").nodes == 151)
    #expect(failure(["processes", "--nodes=4"])?.contains("at least 5") == true)
    #expect(failure(["processes", "--network=simulated"])?.contains("only to") == true)
  }
}
