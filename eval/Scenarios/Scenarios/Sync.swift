internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures how long a new node, or a whole cluster, takes to receive many keys from the first
/// node.
final class Sync: Experiment {
  private let baselineMemory = ProcessMemory.resident
  private var bytes: [Double] = []
  private var memoryPeak = 0
  private var queuePeak = 0

  override func measure() throws {
    try startAndSettle(options.isLive ? options.nodes : options.nodes - 1)
    if !options.isLive { try populateCluster() }
    try forEachRun(transfer)
    report()
  }

  private func populateCluster() throws {
    phase = "preparing"
    let begin = cluster.now
    try SyncPayload(options, run: 0).write(to: nodes[0], of: cluster)
    guard try !waitForWrites(from: nodes[0], to: nodes, since: begin).contains(nil) else {
      throw CommandError("the cluster that the new node joins did not get all keys")
    }
    try settle()
  }

  private func transfer(_ run: Int) throws {
    let payload = SyncPayload(options, run: options.isLive ? run : 0)
    ProcessMemory.resetPeak()
    let fresh = options.isLive ? [] : [try cluster.start("fresh-\(run)")]
    let before = cluster.traffic(of: nodes + fresh)
    let begin = cluster.now
    if options.isLive {
      try payload.write(to: nodes[0], of: cluster)
    } else {
      cluster.join(fresh, through: nodes[0])
    }
    let receivers = options.isLive ? nodes : fresh
    let reached = try waitForWrites(from: nodes[0], to: receivers, since: begin)
    bytes.append((cluster.traffic(of: nodes + fresh) - before).allBytes)
    memoryPeak = max(memoryPeak, ProcessMemory.peak - baselineMemory)
    queuePeak = (nodes + fresh).reduce(queuePeak) {
      max($0, cluster.metrics(of: $1).streamQueuePeak)
    }
    recordRun(reached, "get all keys")
    verifyValues(0..<options.keyCount, at: receivers, payload.entry)
    for node in fresh { try leaveAndStop(node) }
    if options.isLive { try settle() }
  }

  private func report() {
    let isReal = options.network == .loopback
    let all = Percentiles(times.completions)
    let mean = bytes.reduce(0, +) / Double(max(1, bytes.count))
    let size = Double(SyncPayload(options, run: 0).size)
    if options.isLive {
      outcome.lines = times.lines(until: "have all keys")
    } else {
      outcome.lines = TextTable.times([("until the new node has all keys", all)])
      outcome.lines += ["", times.convergenceLine]
    }
    let total = size * Double(options.nodes)
    addLine("keys and values: \(size.asBytes), or \(total.asBytes) on \(options.nodes) nodes")
    addLine("sent by all nodes per run: \(mean.asBytes)")
    addLine("longest send queue of a stream: \(NumberText.bytes(queuePeak))")
    if isReal {
      addLine(
        "peak memory of this process, above that at its start: \(NumberText.bytes(memoryPeak))"
      )
    }
    outcome.lines += problemLines
    // Report memory only on loopback. In a simulation, it would be the simulator's memory.
    let ownMemory: Int? = isReal ? memoryPeak : nil
    outcome.add(["sync_ms": all, "bytes": mean, "rss_peak_bytes": ownMemory])
  }
}
