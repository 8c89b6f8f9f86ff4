internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures the crash detection time of kite's failure detector, using a model of it.
///
/// The model is validated first: it must reproduce the documented results of an independent,
/// equally simple model of the same detector. The scenario then measures the model's detection time
/// by cluster size, for comparison with Grapevine.
final class CompareDetection: Experiment {
  /// The documented results for kite's defaults at an interval of 500 ms.
  ///
  /// Each row has the median detection time in seconds and the number of false positives in the
  /// first 300 s.
  private static let documented: [(nodes: Int, detection: Double, falseDowns: Int?)] = [
    (3, 8.8, nil), (8, 37, nil), (32, 148, 88), (64, 283, 1278),
  ]
  /// The number of rounds in 300 s at the documented interval.
  ///
  /// The crash time is not documented, so crashes are assumed to occur after this many rounds.
  private static let initialRounds = 600

  override func measure() {
    reproduceDocumented()
    measureCurve()
  }

  private func reproduceDocumented() {
    let rows: Column.Rows = Self.documented.map { nodes, detection, falseDowns in
      let (times, falseDown, _) = sample(nodes, interval: 0.5, crashRound: Self.initialRounds)
      if let times, let text = Self.deviationFailure(times.p50, detection, nodes: nodes) {
        fail(text)
      }
      let row: JSON = [
        "documented_s": detection, "reproduced_s": times, "false_down": falseDown,
        "difference": times.map { $0.p50 / detection - 1 }, "documented_false": falseDowns,
      ]
      return ("\(nodes)", row)
    }
    let columns = [
      Column("documented s", "documented_s", digits: 1),
      Column("model s", "reproduced_s.p50", digits: 1),
      Column("difference", "difference") { "\(($0 * 100).fixed(1)) %" },
      Column("false positives", "false_down"), Column("documented", "documented_false"),
    ]
    outcome.lines = ["documented figures and the model's, interval 500ms, crash after 300 s:", ""]
    outcome.lines += TextTable.lines("nodes", columns, rows) + [""]
    for name in ["documented_s", "reproduced_s", "difference", "false_down"] { add(name, of: rows) }
  }

  /// Adds the field `name` of each row to the outcome, keyed by cluster size.
  private func add(_ name: String, of rows: Column.Rows) {
    outcome.add([name: JSON.object(rows.map { ($0, $1.member(name).json) })])
  }

  /// Returns a failure message if `median` differs from the documented value by more than 20 %.
  static func deviationFailure(_ median: Double, _ documented: Double, nodes: Int) -> String? {
    let difference = median / documented - 1
    guard difference.magnitude > 0.2 else { return nil }
    return "with \(nodes) nodes the model's median of \(median.fixed(1)) s is "
      + "\((difference * 100).fixed(1)) % off the documented \(documented.fixed(1)) s"
  }

  private func measureCurve() {
    let sizes = options.givenNodes.map { [$0] } ?? [8, 16, 32, 64, 128, 256]
    let rows: Column.Rows = sizes.map { nodes in
      // On average, two nodes make contact twice in `nodes - 1` rounds. Run for 100 contacts, so
      // that the 50 gaps in the window all date from well after startup.
      let found = sample(nodes, interval: options.interval.seconds, crashRound: 50 * (nodes - 1))
      let perPeer = found.times.map { $0.p50 / Double(nodes - 1) }
      return ("\(nodes)", ["detection_s": found.times, "peer": perPeer, "false": found.falseShare])
    }
    var columns = ["p50", "p95", "p99", "max"].map {
      Column("\($0) s", "detection_s.\($0)", digits: 1)
    }
    columns.append(Column("p50 per peer", "peer") { "\($0.fixed(2)) s" })
    columns.append(Column("false pairs", "false") { "\(($0 * 100).fixed(1)) %" })
    outcome.lines += ["idle clusters, interval \(options.interval.text):", ""]
    outcome.lines += TextTable.lines("nodes", columns, rows) + [""]
    addLine("false pairs: the share of ordered pairs of live nodes in which one considered")
    addLine("the other down within the first \(Self.initialRounds) rounds")
    add("detection_s", of: rows)
  }

  /// The results of the model for one cluster size.
  ///
  /// `times` are detection times in seconds. `falseDowns` is the mean number of false positives
  /// within ``initialRounds``, and `falseShare` is the fraction of pairs with a false positive in
  /// those rounds.
  private typealias Sample = (times: Percentiles?, falseDowns: Double, falseShare: Double)

  private func sample(_ nodes: Int, interval: Double, crashRound: Int) -> Sample {
    var (times, falseDowns, falseShare) = ([Double](), 0.0, 0.0)
    // A small cluster has few pairs, so it needs more runs for a stable median.
    let runs = options.runs * max(1, 64 / nodes)
    for run in 1...runs {
      var model = DirectContactModel(nodes: nodes, seed: measurement.random.next())
      model.run(rounds: Self.initialRounds)
      falseDowns += Double(model.falseDowns) / Double(runs)
      falseShare += Double(model.falseDownPairs) / Double(model.orderedPairs * runs)
      while model.round < crashRound {
        model.run(rounds: min(Self.initialRounds, crashRound - model.round))
        progress.report("\(nodes) nodes: run \(run) of \(runs)")
      }
      times += model.detectionRounds.map { Double($0) * interval }
    }
    if times.isEmpty { fail("all \(nodes) nodes considered each other down") }
    return (Percentiles(times), falseDowns, falseShare)
  }
}
