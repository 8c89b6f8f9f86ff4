internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures memory, traffic and crash detection for nodes in separate processes, and compares them
/// with ckit.
///
/// The rest of the cluster runs in this process. Everything is measured twice: at the normal gossip
/// interval and at a slow one.
enum Processes {
  /// The reference values for ckit.
  ///
  /// Memory and traffic per node are ckit's own claims for 151 nodes. The detection time was
  /// measured.
  private static let claimedMemory = 20e6
  private static let claimedBytes = 50.0
  private static let ckitDetectionSeconds = 45.0...56.0

  /// The rows of the table, each with ckit's value.
  private static let tableRows = [
    (Column("memory of a process, MB", "process_rss_bytes", unit: 1e6, digits: 1), "20"),
    (Column("… with shared pages divided", "process_pss_bytes", unit: 1e6, digits: 1), ""),
    (Column("bytes sent per node and second", "bytes_per_node_per_s", digits: 1), "50"),
    (Column("packets sent per node and second", "packets_per_node_per_s", digits: 2), ""),
    (Column("stream bytes per node and second", "stream_bytes_per_node_per_s", digits: 1), ""),
    (Column("s until one node reports a crash", "detection_first_s", digits: 1), "45–55"),
    (Column("s until all nodes do", "detection_all_s", digits: 1), "45–56"),
    (Column("live members reported down", "false_down"), ""),
  ]

  static func run(_ measurement: Measurement) throws -> Outcome {
    let (normal, slow) = (measurement.options.interval, measurement.options.slowInterval)
    var outcome = Outcome()
    let results = try [(normal, ""), (slow, "slow_")].map { interval, prefix in
      let part = measurement.subMeasurement(measurement.options.with { $0.interval = interval })
      let figures = try ProcessTrial(part).measure()
      outcome.figures += figures.members.map { (prefix + $0, $1) }
      outcome.failures += failures(figures).map { "at \(interval.text) \($0)" }
      return figures
    }
    outcome.add(["slow_interval_ms": slow.milliseconds])
    outcome.failures += ckitFailures(results[1], at: slow)
    let rows = tableRows.map { [$0.title, $0.cell(in: results[0]), $0.cell(in: results[1]), $1] }
    outcome.lines = TextTable.lines([["interval", normal.text, slow.text, "ckit"]] + rows) + [""]
    outcome.lines += TextLayout.wrapped(
      "Memory is the largest resident set of the \(Options.processCount) processes. ckit's memory "
        + "and bytes are its own claims for 151 nodes; its times were measured with 64."
    )
    if !isComparable(slow) { outcome.lines += ["Bytes are not compared: ckit's interval is 10s."] }
    return outcome
  }

  private static func failures(_ figures: JSON) -> [String] {
    var failures: [String] = []
    // The resident set depends more on how Swift's libraries are linked than on the node.
    if let memory = figures["process_pss_bytes"], memory >= claimedMemory {
      failures.append("a process takes \(memory.fixed(0)) bytes of memory, and ckit claims 20 MB")
    }
    if let count = figures["false_down"], count > 0 {
      failures.append("live members reported down: \(count.fixed(0))")
    }
    guard let last = figures["detection_all_s"] else {
      return failures + ["not all nodes reported the killed process"]
    }
    guard last > ckitDetectionSeconds.upperBound else { return failures }
    return failures + ["all nodes reported the killed process only after \(last.fixed(1)) s"]
  }

  /// Returns whether traffic at this slow interval can be compared with ckit's claim.
  private static func isComparable(_ interval: Duration) -> Bool {
    interval == Options(scenario: .processes).slowInterval
  }

  /// Returns failures if traffic exceeds ckit's claim, or if detection is too fast for a fair
  /// comparison.
  static func ckitFailures(_ figures: JSON, at interval: Duration) -> [String] {
    guard isComparable(interval), let last = figures["detection_all_s"] else { return [] }
    var failures: [String] = []
    // Allow a margin of half an interval. Detection can be that much faster, depending on when the
    // crash falls between two heartbeats.
    if last < ckitDetectionSeconds.lowerBound - interval.seconds / 2 {
      failures.append(
        "the slow interval finds a crash in \(last.fixed(1)) s, too soon to compare bytes"
      )
    }
    if let sent = figures["bytes_per_node_per_s"], sent > claimedBytes {
      let bytes = sent.fixed(1)
      failures.append("at the slow interval a node sends \(bytes) bytes/s, more than ckit's 50")
    }
    return failures
  }
}
