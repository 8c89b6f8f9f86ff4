package import GrapevineCommandLine
internal import GrapevineCore

/// Runs a scenario and reports its outcome.
package enum Evaluation {
  #if DEBUG
    package static let isOptimized = false
  #else
    package static let isOptimized = true
  #endif

  /// Runs `measure`, prints the outcome, writes the `--json` file, and returns the exit status.
  package static func run(
    _ options: Options,
    _ makeCluster: @escaping Measurement.ClusterFactory,
    _ measure: (Measurement) throws -> Outcome
  ) throws -> CInt {
    let file = try openJSONFile(options)
    StandardOutput.write(
      lines: heading(options) + debugBuildWarning(options, isOptimized: isOptimized) + [""]
    )
    let progress = Progress()
    let measurement = Measurement(options: options, progress: progress, clusterFactory: makeCluster)
    defer { progress.finish() }
    let outcome = try measure(measurement)
    progress.finish()
    StandardOutput.write(lines: outcome.lines)
    try file?.write(json(options, outcome).text + "\n")
    guard !outcome.failures.isEmpty else { return 0 }
    StandardOutput.write("\nfailed:\n" + outcome.failures.map { "  \($0)\n" }.joined())
    return 1
  }

  /// Opens and truncates the `--json` file, so that a bad path is reported before anything runs.
  package static func openJSONFile(_ options: Options) throws -> OutputFile? {
    do {
      return try options.jsonPath.map { try OutputFile(path: $0) }
    } catch {
      throw UsageError("--json: \(error)")
    }
  }

  /// Runs the selected scenario, which must be one that this module implements.
  package static func measure(_ measurement: Measurement) throws -> Outcome {
    switch measurement.options.scenario {
    case .propagate: try Propagate(measurement).run()
    case .discover: try Discover(measurement).run()
    case .bootstrap: try Bootstrap(measurement).run()
    case .detect: try Detect(measurement).run()
    case .idle: try Idle(measurement).run()
    case .sync: try Sync(measurement).run()
    case .partition: try Heal(measurement).run()
    case .load: try Load(measurement).run()
    case .compare: try Compare.run(measurement)
    case .scale: try ScaleSweep(measurement).run()
    case .messages: throw CommandError("messages needs real nodes")
    case .simulate, .shard, .bench, .report, .simulateMessages, .simulateLocks, .ring, .exits,
      .peers, .survey, .surveyServices, .zones, .reads, .leases, .calls, .simulateMaps:
      throw CommandError("\(measurement.options.scenario.rawValue) has no cluster")
    }
  }

  /// Returns the object that `--json` writes.
  package static func json(_ options: Options, _ outcome: Outcome) -> JSON {
    let name: JSON = ["scenario": options.scenario.rawValue]
    var conditions: JSON = [
      "nodes": options.nodes, "network": options.network.rawValue,
      "interval_ms": options.interval.milliseconds, "seed": options.seed,
      "loss": options.scenario == .survey ? nil : options.loss,
      "runs": options.runs,
    ]
    if options.zoneCount > 0 {
      let latency = options.zoneLatency.milliseconds
      conditions = conditions.adding(["zones": options.zoneCount, "zone_latency_ms": latency])
    }
    return (Scenario.fixed.contains(options.scenario) ? name : name.adding(conditions))
      .adding(outcome.json).adding(["failures": outcome.failures])
  }
}
