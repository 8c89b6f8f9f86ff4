internal import CAllocations
internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures clusters of increasing size, and compares them with the predictions of ``ScaleModel``.
final class ScaleSweep: Experiment {
  /// The standard cluster sizes, which are measured if they are below `--nodes`.
  static let sizes = [64, 100, 1_000]

  /// Returns the standard sizes below `nodes`, followed by `nodes` itself.
  static func sizes(upTo nodes: Int) -> [Int] { sizes.filter { $0 < nodes } + [nodes] }

  /// The number of nodes to kill in each cluster.
  static let crashCount = 5

  private static let columns: [Column] = [
    Column("join ms", "bootstrap_ms"), Column("update p50 ms", "propagation_ms.p50", digits: 1),
    Column("max", "propagation_ms.max", digits: 1), Column("hops", "hops.p50"),
    Column("crash p50 ms", "detection_all_ms.p50"), Column("max", "detection_all_ms.max"),
    Column("bytes/s", "bytes_per_node_per_s", digits: 1), .packets,
    Column("stream bytes/s", "stream_bytes_per_node_per_s", digits: 1),
    Column("bytes/member", "bytes_per_member"), Column("peak MB", "peak_rss_bytes", unit: 1e6),
    Column("start s", "start_wall_s", digits: 1), Column("total s", "wall_s", digits: 1),
  ]

  override func measure() throws {
    // Allocate large arrays with `mmap`, so that a growing array returns its old buffer to the
    // system.
    allocations_set_mmap_threshold(131_072)
    let sizes = Self.sizes(upTo: options.nodes)
    let results = try sizes.map(measure)
    let rows: Column.Rows = zip(sizes, results).flatMap { size, figures -> Column.Rows in
      [("\(size)", figures), ("  predicted", ScaleModel(options).figures(of: size))]
    }
    outcome.add(["sizes": results])
    outcome.lines = TextTable.lines("nodes", Self.columns, rows) + [""]
    outcome.lines += TextLayout.wrapped(
      "ms: virtual time until all nodes know all others (join), have an update, or report a "
        + "crashed node as down. bytes/s, packets/s: sent by an idle node, with headers; stream "
        + "bytes/s are extra. bytes/member: memory of this process per member that a node lists. "
        + "peak: the most memory that this process has had so far. start, total: seconds on this "
        + "machine. predicted: computed from the configuration."
    )
    addLine("")
    progress.report("measuring the memory of members")
    MemberCost.report([0, 1, 4, 16, 64, 1_000], to: &outcome, MemberCost.measure)
  }

  /// Measures bootstrap, propagation, crash detection, traffic and memory for one cluster size.
  private func measure(nodeCount size: Int) throws -> JSON {
    phase = "\(size) nodes"
    allocations_trim()
    let memoryBefore = ProcessMemory.resident
    let begin = MachineClock.now
    try start(size, recordingDownReports: true)
    defer { stopCluster() }
    let bootstrapTime = try requireBootstrap()
    let startSeconds = MachineClock.now.duration(since: begin).seconds
    try settle()
    try warmUp()
    let bootstrapBytes = cluster.traffic(of: nodes).allBytes / Double(size)
    let memory = Double(ProcessMemory.resident - memoryBefore) / Double(size * size)
    let idle = try measureIdleRate() * (1 / Double(size))
    var (updates, hops, crashes) = ([Double](), [Double](), [Double]())
    for run in 1...options.runs {
      phase = "\(size) nodes, update \(run)"
      try sleepRandomly()
      let writer = choose(1, of: nodes)[0]
      try cluster.update(writer, [.set("key", to: "value of run \(run)")])
      add(try waitForWrites(from: writer, to: nodes, since: cluster.now), to: &updates)
      let most = nodes.map { $0 == writer ? 0 : cluster.metrics(of: $0).pushHopsLast }.max()
      hops.append(Double(most ?? 0))
      try settle()
    }
    for (index, victim) in choose(Self.crashCount, of: nodes).enumerated() {
      phase = "\(size) nodes, crash \(index + 1)"
      try sleepRandomly()
      kill(victim)
      add(try waitForDetection(of: [cluster.name(of: victim)], since: cluster.now), to: &crashes)
      // The victim's observers now observe other members, and need heartbeat statistics for them.
      try warmUp()
    }
    let falseDown = stopTimes.falsePositives(in: cluster.downReports).count
    checkFalseDown(falseDown)
    let simulated: JSON = [
      "nodes": size, "bootstrap_ms": bootstrapTime, "bootstrap_bytes_per_node": bootstrapBytes,
      "propagation_ms": Percentiles(updates), "hops": Percentiles(hops),
      "detection_all_ms": Percentiles(crashes), "false_down": falseDown,
    ]
    return simulated.adding(idle.figures).adding([
      "bytes_per_member": memory, "peak_rss_bytes": ProcessMemory.peak,
      "start_wall_s": startSeconds, "wall_s": MachineClock.now.duration(since: begin).seconds,
    ])
  }

  /// Appends the time until all nodes were reached, or records a failure.
  private func add(_ reached: [Duration?], to times: inout [Double]) {
    if let time = reached.completion { return times.append(time) }
    fail("\(phase): \(reached.missingCount) nodes were not reached")
  }
}
