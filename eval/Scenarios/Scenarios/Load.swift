internal import GrapevineCommandLine
internal import GrapevineCore

/// Lets many nodes write at a steady rate, and measures the traffic and the staleness.
final class Load: Experiment {
  /// The number of time slices that the writes take.
  private static let sliceCount: Int = BarPlot.width

  private var staleness: Staleness?
  /// The key and value bytes of all writes.
  private var writtenSize: Int = 0
  private var lastWriteTime: Instant = .zero
  private var lastArrivalTime: Instant = .zero

  /// The number of nodes at which staleness is measured.
  ///
  /// Real nodes report to watchers, whose processor time would distort the result if all had one.
  private var observerCount: Int {
    min(options.nodes, options.network == .simulated ? Staleness.observerLimit : 4)
  }

  override func measure() throws {
    try startAndSettle(recordingDownReports: true)
    try warmUp()
    let writers = choose(options.writerCount, of: nodes)
    try write(writers)
    let wasAgreed = cluster.agree(nodes, on: .everything)
    let agreedAt = wasAgreed ? nil : try awaitAgreement(writers)
    // Watchers run a moment after their node has an entry.
    if options.network == .loopback { try sleep(.milliseconds(50)) }
    recordArrivals()
    staleness?.finish(at: cluster.now)
    // At a low rate, the last write reaches all nodes before `--duration` is over.
    let agreement = (wasAgreed ? lastArrivalTime : agreedAt)?.duration(since: lastWriteTime)
    let downMembers = Set(cluster.downReports.map(\.member))
    outcome.add([
      "staleness_ms": staleness?.histogram.percentiles, "observers": observerCount,
      "writes_missing": staleness?.missingCount, "agreement_ms": agreement?.milliseconds,
      "false_down": falseDownCount, "false_down_members": downMembers.count,
      "slice_ms": staleness.map { Duration($0.slice).milliseconds },
      "oldest_write_ms": staleness?.oldestAges,
    ])
    report()
    checkFalseDown(falseDownCount)
  }

  /// Runs the workload for `--duration`, and records what it costs during that time.
  private func write(_ writers: [Int]) throws {
    phase = "writing"
    let observers = choose(observerCount, of: nodes)
    cluster.recordArrivals(at: observers)
    let before = nodes.map { cluster.traffic(of: [$0]) }
    let (begin, processorBefore) = (cluster.now, MachineClock.processorTime)
    let slice = TimeAmount(options.duration) / Load.sliceCount + .nanoseconds(1)
    staleness = Staleness(observers: observers, from: begin, slice: slice)
    cluster.workload = Workload(writers: writers, options, from: begin) { [unowned self] write in
      writtenSize += write.size
      lastWriteTime = write.time
      staleness?.add(write, of: cluster.name(of: write.node))
    }
    try cluster.sleep(options.duration) {
      recordArrivals()
      showProgress(elapsed(since: begin, of: options.duration))
    }
    let processor = MachineClock.processorTime.duration(since: processorBefore).seconds
    let seconds = cluster.now.duration(since: begin).seconds
    let rate = stopWrites()
    recordArrivals()
    let traffic = zip(nodes, before).map { (cluster.traffic(of: [$0]) - $1) * (1 / seconds) }
    let count = Double(nodes.count)
    let mean = traffic.reduce(TrafficCount(), +) * (1 / count)
    let updateRate = Double(staleness?.updateSize ?? 0) / Double(observerCount) / seconds
    outcome.add(options.workloadFigures)
    outcome.add([
      "duration_ms": options.duration.milliseconds, "writes_per_s": rate,
      "packets_per_node_per_s": mean.packets, "bytes_per_node_per_s": mean.allBytes,
      "stream_bytes_per_node_per_s": mean.streamBytes,
      "crossing_bytes_per_node_per_s": options.zoneCount > 0 ? mean.crossingBytes : nil,
      "busiest_node_bytes_per_s": traffic.map(\.allBytes).max(),
      // A writer doesn't receive its own entries.
      "entry_bytes_per_node_per_s": Double(writtenSize) * (count - 1) / count / seconds,
      "update_bytes_per_node_per_s": updateRate,
      "link_update_share": options.linkSpeed.map { updateRate / $0.bytesPerSecond },
      "cpu_s_per_node_per_s": options.network == .loopback ? processor / count / seconds : nil,
    ])
  }

  private func recordArrivals() {
    for arrival in cluster.drainArrivals() {
      staleness?.record(arrival)
      lastArrivalTime = arrival.time
    }
  }

  /// Returns the time at which all nodes agree, or records a failure and returns nil.
  private func awaitAgreement(_ writers: [Int]) throws -> Instant? {
    phase = "after the writes"
    // The longer an overload lasts, the more it can leave behind.
    let (begin, limit) = (cluster.now, timeout + options.duration)
    let latest = writers.map { writer in
      let name = cluster.name(of: writer)
      return (name: name, version: cluster.version(of: name, at: writer) ?? 0)
    }
    // Comparing all nodes after each step is too slow for a large cluster, so first wait for the
    // writes. Each node resumes at the first writer that it lacked.
    var cursors: [Int: Int] = [:]
    func onProgress(_ count: Int) {
      showProgress("\(count) of \(nodes.count) nodes are up to date")
    }
    let reached = try cluster.measureTimes(of: nodes, since: begin, limit: limit, onProgress) {
      node in
      let lacked = latest[cursors[node, default: 0]...].firstIndex {
        !cluster.hasVersion($0.version, of: $0.name, at: node)
      }
      cursors[node] = lacked ?? latest.count
      return lacked == nil
    }
    if reached.missingCount == 0 {
      let now = cluster.now
      if cluster.agree(nodes, on: .everything) { return now }
      let rest = (begin + limit).duration(since: now)
      if try waitForAgreement(on: .everything, within: rest) != nil { return cluster.now }
    }
    fail("the nodes did not agree within \(limit.text) after the last write")
    return nil
  }

  private static let costs: [Column] = [
    Column("packets sent", "packets_per_node_per_s", digits: 1),
    Column("bytes sent, with IP and UDP headers", "bytes_per_node_per_s"),
    Column("  over streams, without TCP headers", "stream_bytes_per_node_per_s"),
    Column("  to other zones", "crossing_bytes_per_node_per_s"),
    Column("  by the busiest node", "busiest_node_bytes_per_s"),
    Column("bytes of the keys and values that others wrote", "entry_bytes_per_node_per_s"),
    Column("  that arrived as updates", "update_bytes_per_node_per_s"),
    Column("  as a share of the link, %", "link_update_share", unit: 0.01, digits: 1),
    Column("processor time, µs", "cpu_s_per_node_per_s", unit: 1e-6, digits: 1),
  ]

  private static let totals: [Column] = [
    Column("writes per second, of all writers", "writes_per_s"),
    Column(
      "ms from the last write until all nodes agree",
      "agreement_ms",
      as: NumberText.milliseconds
    ),
    Column("writes that an observer never got", "writes_missing"),
    Column("live members declared down", "false_down_members"),
    Column("  reports of that, by all nodes", "false_down"),
  ]

  private func report() {
    guard let staleness else { return }
    let figures = outcome.json
    let rows = Load.costs.filter { $0.value(in: figures) != nil }.map {
      [$0.title, $0.cell(in: figures)]
    }
    let title = "staleness at \(observerCount) of \(nodes.count) nodes"
    let slice = Duration(staleness.slice).milliseconds
    outcome.lines = TextTable.lines([["per node and second", ""]] + rows) + [""]
    outcome.lines += TextTable.times([(title, staleness.histogram.percentiles)]) + [""]
    outcome.lines +=
      StalenessPlot.lines(staleness.oldestAges, slice: slice, busyCount: Load.sliceCount) + [""]
    outcome.lines += Load.totals.map { "\($0.title): \($0.cell(in: figures))" } + problemLines
  }
}
