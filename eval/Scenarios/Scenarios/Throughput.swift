internal import GrapevineCommandLine
internal import GrapevineCore

/// Overwrites one node's keys at a steady rate, and measures how long the others take to catch up.
final class Throughput: Experiment {
  private var updates = 0
  private var seconds = 0.0
  /// The traffic sent by the writer, and by all nodes together.
  private var writerTraffic = TrafficCount()
  private var totalTraffic = TrafficCount()

  override func measure() throws {
    try startAndSettle()
    try forEachRun(write)
    let catchUpTimes = Percentiles(times.completions)
    let rate = Double(updates) / seconds
    let perNode = 1 / Double(nodes.count) / Double(options.runs)
    let bytes = totalTraffic.allBytes / seconds / Double(nodes.count)
    outcome.lines = TextTable.times([("from the last update until all nodes have it", catchUpTimes)]
    )
    let (writer, each) = (writerTraffic * (1 / seconds), totalTraffic * perNode)
    outcome.lines += ["", times.convergenceLine]
    addLine("updates per second: \(rate.fixed(0)) of \(options.rate) requested")
    let packets = writer.pushPackets.fixed(1)
    addLine("pushes per second by the writer: \(writer.pushes.fixed(1)), in \(packets) packets")
    let repairs = "\(each.pulls.fixed(1)) pulls, \(each.streams.fixed(1)) streams opened"
    addLine("per node and run: \(repairs), \(each.pushPackets.fixed(1)) push packets")
    addLine("bytes sent per node and second: \(bytes.asBytes)")
    outcome.add([
      "equal_ms": catchUpTimes, "updates_per_s": rate, "writer_pushes_per_s": writer.pushes,
      "writer_push_packets_per_s": writer.pushPackets, "pulls_per_node": each.pulls,
      "streams_per_node": each.streams, "push_packets_per_node": each.pushPackets,
      "bytes_per_node_per_s": bytes, "converged": times.convergedShare,
    ])
  }

  private func write(_ run: Int) throws {
    let writer = nodes[0]
    let others = Array(nodes.dropFirst())
    let before = (writer: cluster.traffic(of: [writer]), all: cluster.traffic(of: nodes))
    let begin = cluster.now
    let total = Int(options.duration.seconds * Double(options.rate))
    var count = 0
    while count < total {
      let passed = cluster.now.duration(since: begin).seconds
      let due = min(total, Int(passed * Double(options.rate)) + 1)
      while count < due {
        let (key, value) = entry(count, run)
        try cluster.update(writer, [.set(key: key, value: value)])
        count += 1
      }
      showProgress("\(count) of \(total) updates")
      try cluster.sleep(.milliseconds(1)) {}
    }
    let end = cluster.now
    // Count at least one full period for each update, including the last update. Otherwise the
    // measured rate could exceed the requested rate.
    let time = max(end.duration(since: begin).seconds, Double(total) / Double(options.rate))
    if let shortfall = Throughput.shortfall(run, total, in: time, of: options.rate) {
      fail(shortfall)
    }
    recordRun(try waitForWrites(from: writer, to: others, since: end), "get the last update")
    updates += total
    seconds += time
    writerTraffic = writerTraffic + cluster.traffic(of: [writer]) - before.writer
    totalTraffic = totalTraffic + cluster.traffic(of: nodes) - before.all
    verifyValues(max(0, total - options.keyCount)..<total, at: nodes) { entry($0, run) }
  }

  /// Returns a failure message if `count` updates in `seconds` are less than 90 % of `rate`.
  static func shortfall(_ run: Int, _ count: Int, in seconds: Double, of rate: Int) -> String? {
    let actual = Double(count) / seconds
    guard actual < 0.9 * Double(rate) else { return nil }
    return "run \(run): only \(actual.fixed(0)) updates/s, less than 90 % of \(rate)"
  }

  /// Returns the entry for an update.
  ///
  /// The value is filled with repetitions of the run number and the update number.
  private func entry(_ count: Int, _ run: Int) -> (key: String, value: [UInt8]) {
    let text = Array("\(run).\(count) ".utf8)
    let value = (0..<options.valueSize).map { text[$0 % text.count] }
    return ("key-\(count % options.keyCount)", value)
  }
}
