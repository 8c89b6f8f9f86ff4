internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures how long one update takes to reach all nodes, and how much traffic it causes.
final class Propagate: Experiment {
  private var idle = TrafficCount()
  /// The traffic above the idle rate for each update that reached all nodes.
  private var updateTraffic: [TrafficCount] = []
  /// The highest hop count of each run in which a push delivered the update.
  private var hops: [Double] = []
  /// The number of nodes that received an update by some means other than a push.
  private var pulledCount = 0
  /// The milliseconds that a raw packet took to reach all sockets of a tree, after each run.
  ///
  /// These times are a lower bound for the propagation time.
  private var rawTreeTimes: [Double] = []
  /// The updates of each node so far, which make its next value differ from its last.
  private var writeCounts: [Int: Int] = [:]

  /// Whether the timed update is the only write, so that the counters describe it alone.
  private var isQuiet: Bool { options.writerCount == 0 }

  override func measure() throws {
    try startAndSettle()
    idle = try measureIdleRate()
    // Attribute all pushes and pulls to the update, not to idle traffic.
    idle.pushPackets = 0
    idle.pulls = 0
    let setupCallCount = cluster.pollingErrors.count
    try startBackgroundWrites()
    try forEachRun(update)
    stopWrites()
    report(pollingError: Percentiles(Array(cluster.pollingErrors.dropFirst(setupCallCount))))
  }

  private func update(_ run: Int) throws {
    try sleepRandomly()
    let writer = pick(nodes)
    let others = nodes.filter { $0 != writer }
    let newBefore = others.map { cluster.metrics(of: $0).pushesNew }
    let before = cluster.traffic(of: nodes)
    cluster.resetPacketPeaks()
    writeCounts[writer, default: 0] += 1
    let value =
      options.givenValueSize.map { Workload.value(writeCounts[writer, default: 0], size: $0) }
      ?? Array("value of run \(run)".utf8)
    let begin = cluster.now
    try cluster.update(writer, [.set(key: "key", value: value)])
    let reached = try waitForWrites(from: writer, to: nodes, since: begin)
    recordRun(reached, "get the update of \(cluster.name(of: writer))")
    let pushed = zip(others, newBefore).filter { cluster.metrics(of: $0).pushesNew > $1 }
    pulledCount += others.count - pushed.count
    let most = pushed.map { cluster.metrics(of: $0.0).pushHopsLast }.max()
    if let most, isQuiet { hops.append(Double(most)) }
    try sleep(.seconds(1))
    peak.record(cluster.packetPeak(of: nodes))
    if let floor = try cluster.measureRawPacketTree() { rawTreeTimes.append(floor.milliseconds) }
    guard isQuiet, !reached.contains(nil) else { return }
    let seconds = cluster.now.duration(since: begin).seconds
    updateTraffic.append(cluster.traffic(of: nodes) - before - idle * seconds)
  }

  /// Returns the mean over the runs that converged, or nil if none did.
  private func mean(_ value: (TrafficCount) -> Double) -> Double? {
    updateTraffic.isEmpty
      ? nil : updateTraffic.reduce(0) { $0 + value($1) } / Double(updateTraffic.count)
  }

  private func report(pollingError: Percentiles?) {
    let pushed = mean(\.pushPackets)
    let repairs = mean { $0.packets - $0.pushPackets }
    let bytes = mean(\.allBytes)
    let pulls = mean(\.pulls)
    let mostHops = Percentiles(hops)
    let perNode = 1 / Double(nodes.count)
    let pulledShare = Double(pulledCount) / Double((nodes.count - 1) * options.runs)

    outcome.lines = times.lines(until: "have the update")
    if let floor = Percentiles(rawTreeTimes), let median = Percentiles(times.completions)?.p50 {
      let (tree, factor) = ("\(nodes.count - 1) bare packets along a tree", median / floor.p50)
      addLine("\(tree): \(floor.p50.fixed(2)) ms; an update takes \(factor.fixed(1)) times that")
      outcome.add(["floor_ms": floor])
    }
    if let pushed, let repairs, let bytes, let pulls {
      func text(_ packets: Double) -> String {
        "\(packets.fixed(1)), \((packets / Double(nodes.count)).fixed(2)) per node"
      }
      addLine("hops of a push to the last node: \(mostHops?.text(digits: 0) ?? "none")")
      addLine("nodes that got the update without a push: \((pulledShare * 100).fixed(2)) %")
      addLine("push packets per update: \(text(pushed))")
      addLine("other packets per update, above the idle rate: \(text(repairs))")
      addLine("pulls per update: \(pulls.fixed(1))")
      addLine("bytes per update, with headers: \(bytes.asBytes)")
    }
    if options.zoneCount > 0, let crossing = mean(\.crossingBytes).map({ max(0, $0) }) {
      addLine("  between zones: \(crossing.asBytes)")
      outcome.add(["crossing_bytes_per_update": crossing])
    }
    let rate = "\(idle.packets.fixed(1)) packets/s, \(idle.wireBytes.asBytes)/s"
    outcome.lines += ["traffic of the idle cluster: \(rate) with headers", peak.line]
    if let pollingError {
      addLine("measured times can be too long, in ms: \(pollingError.text(digits: 3))")
    }
    outcome.add([
      "propagation_ms": Percentiles(times.completions),
      "first_half_ms": Percentiles(times.halfwayTimes)?.p50, "hops": mostHops,
      "packets_per_update": pushed, "repair_packets_per_update": repairs,
      "bytes_per_update": bytes, "converged": times.convergedShare,
      "packets_per_update_per_node": pushed.map { $0 * perNode },
      "repair_packets_per_update_per_node": repairs.map { $0 * perNode },
      "pulls_per_update": pulls, "share_without_push": isQuiet ? pulledShare : nil,
      "lateness_ms": pollingError,
    ])
    outcome.add(peak.figures)
    if !isQuiet || options.linkSpeed != nil { outcome.add(options.workloadFigures) }
    if let size = options.givenValueSize { outcome.add(["update_value_bytes": size]) }
  }
}
