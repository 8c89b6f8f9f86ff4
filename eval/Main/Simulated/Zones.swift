internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// Runs the same writes with and without zones, and then cuts one zone off.
enum Zones {
  private static let rows: [(title: String, field: String)] = [
    ("writes per second", "writes_per_s"),
    ("ms until its zone has a write, p95", "near_delay_ms"),
    ("ms until all have it, p95", "delay_ms"),
    ("packets per node and second", "packets_per_node_per_s"),
    ("bytes per node and second", "bytes_per_node_per_s"),
    ("  to other zones", "crossing_bytes_per_node_per_s"),
    ("    with changes", "crossing_change_bytes_per_node_per_s"),
    ("ms until all know of a lost zone", "zone_loss_ms"),
    ("  reports of other members as down", "false_down"),
  ]

  static func run(_ measurement: Measurement) throws -> Outcome {
    var (outcome, results): (Outcome, [JSON]) = (Outcome(), [])
    for rate in [0, measurement.options.rate] {
      for hasZones in [true, false] {
        measurement.progress.report("cluster \(results.count + 1) of 4")
        var cluster = cluster(measurement.options, rate: rate)
        if !hasZones { cluster.zoneCount = 0 }
        results.append(try measure(cluster, failures: &outcome.failures))
      }
    }
    let header = [["", "quiet", "", "busy", ""], ["", "zones", "none", "zones", "none"]]
    let cells = rows.map { row in [row.title] + results.map { $0[row.field]?.fixed(0) ?? "" } }
    outcome.lines = TextTable.lines(header + cells)
    outcome.add(["results": results])
    return outcome
  }

  private static func cluster(_ options: Options, rate: Int) -> OrdinaryCluster {
    var cluster = OrdinaryCluster(
      seed: options.seed,
      size: options.nodes,
      regionCount: options.zoneCount,
      trip: options.zoneLatency,
      rate: rate
    )
    let (shortest, longest) = (options.latency.lowerBound, options.latency.upperBound)
    cluster.nearTrip = longest
    if shortest < longest { cluster.jitterPercent = Int((longest - shortest) / longest * 100) }
    cluster.lossPerMille = Int((options.loss * 1_000).rounded())
    return cluster
  }

  private static func measure(_ cluster: OrdinaryCluster, failures: inout [String]) throws -> JSON {
    let trial = SurveyTrial(cluster)
    let report = try trial.run()
    let loss = cluster.rate == 0 ? try trial.loseRegion() : nil
    let faults: [(applies: Bool, text: String)] = [
      (!report.hasConverged, "a member never caught up"),
      (loss != nil && loss?.time == nil, "the lost zone wasn't declared down within a minute"),
      (loss?.wrongCount ?? 0 > 0, "a member of another zone was declared down"),
    ]
    let prefix = cluster.zoneCount > 0 ? "with zones: " : "without zones: "
    failures += faults.filter(\.applies).map { prefix + $0.text }
    return [
      "zones": cluster.zoneCount, "writes_per_s": report.writeRate,
      "near_delay_ms": report.nearDelay.milliseconds, "delay_ms": report.delay.milliseconds,
      "packets_per_node_per_s": report.packets, "bytes_per_node_per_s": report.bytes,
      "crossing_bytes_per_node_per_s": report.crossingBytes,
      "crossing_change_bytes_per_node_per_s": report.crossingChangeBytes,
      "zone_loss_ms": loss?.time?.milliseconds, "false_down": loss?.wrongCount,
    ]
  }
}
