internal import GrapevineCommandLine
internal import GrapevineCore

/// How long kite's rule takes to detect a crash, by a model of it.
///
/// The model counts as kite's if it reproduces what is documented of another model of that rule,
/// as simple and made apart from it. Then its curve over the nodes can stand beside ours.
final class CompareDetection: Experiment {
  /// What is documented of kite's rule with kite's defaults and intervals of 500 ms: the median
  /// time of detection in seconds, and how many false positives there were in the first 300 s.
  private static let documented: [(nodes: Int, detection: Double, falseDowns: Int?)] = [
    (3, 8.8, nil), (8, 37, nil), (32, 148, 88), (64, 283, 1278),
  ]
  /// The rounds of 300 s at the documented interval.
  ///
  /// When the crashes were is not documented; they are taken to have been then too.
  private static let startRounds = 600

  override func measure() {
    reproduce()
    drawCurve()
  }

  private func reproduce() {
    let rows: Column.Rows = Self.documented.map { nodes, detection, falseDowns in
      let (times, falseDown, _) = sample(nodes, interval: 0.5, crashRound: Self.startRounds)
      if let times, let text = Self.complaint(times.p50, detection, nodes: nodes) { fail(text) }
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

  /// Adds one figure of the rows, by their numbers of nodes.
  private func add(_ name: String, of rows: Column.Rows) {
    outcome.add([name: JSON.object(rows.map { ($0, $1.member(name).json) })])
  }

  /// What is wrong with a median if it is more than a fifth off.
  static func complaint(_ median: Double, _ documented: Double, nodes: Int) -> String? {
    let difference = median / documented - 1
    guard difference.magnitude > 0.2 else { return nil }
    return "with \(nodes) nodes the model's median of \(median.fixed(1)) s is "
      + "\((difference * 100).fixed(1)) % off the documented \(documented.fixed(1)) s"
  }

  private func drawCurve() {
    let sizes = options.givenNodes.map { [$0] } ?? [8, 16, 32, 64, 128, 256]
    let rows: Column.Rows = sizes.map { nodes in
      // Two nodes meet twice in nodes - 1 rounds: a hundred times, so that the fifty gaps that are
      // kept were all seen long after the start.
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
    show("false pairs: the share of ordered pairs of live nodes in which one considered")
    show("the other down within the first \(Self.startRounds) rounds")
    add("detection_s", of: rows)
  }

  /// The seconds to detect a crash; and the mean number of false positives within ``startRounds``,
  /// with the share of pairs that had one.
  private typealias Sample = (times: Percentiles?, falseDowns: Double, falseShare: Double)

  private func sample(_ nodes: Int, interval: Double, crashRound: Int) -> Sample {
    var (times, falseDowns, falseShare) = ([Double](), 0.0, 0.0)
    // A small cluster has few pairs, and its median would be a random one.
    let runs = options.runs * max(1, 64 / nodes)
    for run in 1...runs {
      var model = DirectContactModel(nodes: nodes, seed: measurement.random.next())
      model.run(rounds: Self.startRounds)
      falseDowns += Double(model.falseDowns) / Double(runs)
      falseShare += Double(model.falseDownPairs) / Double(model.orderedPairs * runs)
      while model.round < crashRound {
        model.run(rounds: min(Self.startRounds, crashRound - model.round))
        progress.report("\(nodes) nodes: run \(run) of \(runs)")
      }
      times += model.detectionRounds.map { Double($0) * interval }
    }
    if times.isEmpty { fail("all \(nodes) nodes considered each other down") }
    return (Percentiles(times), falseDowns, falseShare)
  }
}
