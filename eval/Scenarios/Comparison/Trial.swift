package import GrapevineCommandLine
internal import GrapevineCore

/// One configuration of a comparison, with its `propagate`, `idle` and `detect` results.
package struct Trial: Sendable, JSONConvertible {
  package let name: String
  package let options: Options
  package var outcomes: [Scenario: Outcome] = [:]

  private static let scenarios = [Scenario.propagate, .idle, .detect]

  package subscript(scenario: Scenario) -> Outcome { outcomes[scenario] ?? Outcome() }

  /// Runs the three scenarios in sequence, and returns a copy with their outcomes and ``failures``.
  package func measured(in parent: Measurement) throws -> Trial {
    defer { parent.progress.prefix = "" }
    return try Trial.scenarios.reduce(into: self) { trial, scenario in
      parent.progress.prefix = "\(name), \(scenario): "
      trial.outcomes[scenario] = try Evaluation.measure(
        parent.subMeasurement(options.forScenario(scenario))
      )
    }
  }

  package var failures: [String] {
    Trial.scenarios.flatMap { part in self[part].failures.map { "\(name), \(part): \($0)" } }
  }

  package var json: JSON {
    let configuration: JSON = [
      "name": name, "nodes": options.nodes, "interval_ms": options.interval.milliseconds,
      "loss": options.loss, "push": options.push == .tree ? "on" : "off",
      "runs": options.forScenario(.propagate).runs,
    ]
    return configuration.adding(self[.propagate].only("propagation_ms", "converged"))
      .adding(self[.idle].only("bytes_per_node_per_s", "packets_per_node_per_s"))
      .adding(self[.idle].only("cpu_s_per_node_per_s", "rss_bytes_per_node"))
      .adding(self[.detect].only("detection_all_ms", "false_down"))
  }

  /// Returns the cells of a table of trials, header row first.
  package static func table(_ cornerTitle: String, _ trials: [Trial]) -> [[String]] {
    let columns: [Column] = [.update, .updateP99, .bytes, .packets, .crash, .crashMax]
    return Column.cells(cornerTitle, columns, trials.map { ($0.name, $0.json) })
  }
}

// The columns that tables and plots use to compare trials.
extension Column {
  package static let update = Column("p50 ms", "propagation_ms.p50", as: NumberText.milliseconds)
  package static let updateP99 =
    Column("p99 ms", "propagation_ms.p99", as: NumberText.milliseconds)
  package static let bytes =
    Column("bytes/s", "bytes_per_node_per_s") { $0.fixed($0 < 1_000 ? 1 : 0) }
  package static let packets = Column("packets/s", "packets_per_node_per_s", digits: 2)
  package static let crash = Column("crash p50 s", "detection_all_ms.p50", unit: 1_000, digits: 2)
  package static let crashMax = Column("max s", "detection_all_ms.max", unit: 1_000, digits: 2)
}

extension Options {
  /// Returns the options for running `scenario` as part of a comparison.
  package func forScenario(_ scenario: Scenario) -> Options {
    with {
      $0.scenario = scenario
      if scenario != .idle { $0.givenDuration = nil }
      // A run of a large cluster costs much more but also yields more samples, so use fewer runs.
      $0.givenRuns = scenario == .idle ? nil : max(min(runs, 5), runs * 64 / max(64, nodes))
    }
  }
}
