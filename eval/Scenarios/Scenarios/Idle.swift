internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures the traffic, processor time and memory of an idle cluster.
final class Idle: Experiment {
  override func measure() throws {
    let baselineMemory = ProcessMemory.resident
    try startAndSettle(recordingDownReports: true)
    // Wait until the observers have opened their liveness connections, which takes up to three
    // rounds after the last membership change.
    try sleep(options.interval * 3, "waiting for the liveness connections")
    cluster.resetPacketPeaks()
    let kernelBefore = KernelCounters.current
    let before = cluster.traffic(of: nodes)
    let processorBefore = MachineClock.processorTime
    let begin = cluster.now
    try runIdle(since: begin)
    let processor = MachineClock.processorTime.duration(since: processorBefore).seconds
    let traffic = cluster.traffic(of: nodes) - before
    let kernel = KernelCounters.current.map { $0 - (kernelBefore ?? $0) }
    let seconds = cluster.now.duration(since: begin).seconds
    let memory = Double(ProcessMemory.resident - baselineMemory) / Double(nodes.count)
    // Scrape last, because rendering the metrics uses memory and processor time.
    let scraped = cluster.scrapedTraffic(of: nodes).map { $0 - before }
    if let scraped, !scraped.isBetween(traffic, and: cluster.traffic(of: nodes) - before) {
      fail("the nodes' Prometheus metrics differ from the counted traffic")
    }
    let scale = 1 / Double(nodes.count) / seconds
    checkFalseDown(cluster.downReports.count)
    outcome.failures += Idle.streamFailures(traffic * scale, options)

    // Report processor time and memory only on loopback. In a simulation, they would measure the
    // simulator instead of the nodes.
    let isReal = options.network == .loopback
    let usage = isReal ? (load: processor * scale, memory: memory, kernel: kernel) : nil
    outcome.add((traffic * scale).figures)
    outcome.add([
      "cpu_s_per_node_per_s": usage?.load, "rss_bytes_per_node": usage?.memory,
      "false_down": cluster.downReports.count,
      "scraped_bytes_per_node_per_s": scraped.map { $0.wireBytes * scale },
      "peak_packets_per_s": cluster.packetPeak(of: nodes),
      "crossing_bytes_per_node_per_s": options.zoneCount > 0 ? traffic.crossingBytes * scale : nil,
    ])
    if isReal { try measureConnections() }
    let counts = [usage?.kernel, scraped].map { count in count.map { ($0 * scale).figures } }
    let all = outcome.json.adding(["kernel": counts[0], "scraped": counts[1]])
    let rows = Idle.columns.filter { $0.value(in: all) != nil }.map {
      [$0.title, $0.cell(in: all)]
    }
    outcome.lines = TextTable.lines([["per node", ""]] + rows) + [""]
    if isReal {
      addLine("The kernel counts its whole network namespace. To compare, use a new one:")
      addLine("unshare --net --map-root-user sh -c 'ip link set lo up; …'")
    } else {
      let checks = options.runsChecks ? "all invariants checked" : "only limits checked"
      addLine(
        "\((seconds / max(processor, 1e-9)).fixed(0)) × real time on one processor, \(checks)"
      )
    }
  }

  /// Counts the connections that are still open, and times an update that depends on them.
  private func measureConnections() throws {
    let connections = KernelCounters.connectionCount.map { $0 / Double(nodes.count) }
    let (writer, begin) = (pick(nodes), cluster.now)
    try cluster.update(writer, [.set(key: "key", value: [1])])
    let times = try waitForWrites(from: writer, to: nodes, since: begin)
    let slowest = times.contains(nil) ? nil : times.compactMap { $0?.milliseconds }.max()
    outcome.add(["connections_per_node": connections, "first_update_ms": slowest])
  }

  private static let columns = [
    Column("bytes sent per second, with headers", "bytes_per_node_per_s", digits: 1),
    Column("  to other zones", "crossing_bytes_per_node_per_s", digits: 1),
    Column("packets sent per second", "packets_per_node_per_s", digits: 2),
    Column("bytes sent over streams per second", "stream_bytes_per_node_per_s", digits: 1),
    Column("  as the kernel counted, bytes", "kernel.bytes_per_node_per_s", digits: 1),
    Column("  as the kernel counted, packets", "kernel.packets_per_node_per_s", digits: 2),
    Column("  as the nodes' metrics say, bytes", "scraped.bytes_per_node_per_s", digits: 1),
    Column("  as the nodes' metrics say, packets", "scraped.packets_per_node_per_s", digits: 2),
    Column("processor time, µs per second", "cpu_s_per_node_per_s", unit: 1e-6, digits: 1),
    Column("resident memory", "rss_bytes_per_node") { $0.asBytes },
    Column("TCP connections, in and out", "connections_per_node", digits: 1),
    Column("ms until the next update reaches all", "first_update_ms", digits: 1),
    Column("peak packets of one node in a second", "peak_packets_per_s"),
    Column("live members reported down", "false_down"),
  ]

  /// Returns a failure if stream bytes exceed 1 % of packet bytes.
  ///
  /// The check applies only to lossless UDP, where no traffic needs a stream.
  static func streamFailures(_ traffic: TrafficCount, _ options: Options) -> [String] {
    guard options.usesUDP, options.loss == 0,
      traffic.streamBytes > traffic.wireBytes / 100
    else { return [] }
    let bytes = traffic.streamBytes.fixed(1)
    return ["an idle node sends \(bytes) bytes/s over streams, more than 1 % of its packet bytes"]
  }

  /// Waits for `--duration`, and cuts a new set of links every minute if `--one-way-cuts` is set.
  private func runIdle(since begin: Instant) throws {
    let end = begin + options.duration
    while cluster.now < end {
      cluster.heal()
      cluster.cutOneWay(chooseLinks(options.oneWayCuts))
      let left = end.duration(since: cluster.now)
      try cluster.sleep(options.oneWayCuts > 0 ? min(left, .seconds(60)) : left) {
        let time = elapsed(since: begin, of: options.duration)
        progress.report("watching: \(time), \(cluster.downReports.count) members reported down")
      }
    }
  }

  /// Chooses `count` directed links, distributed as evenly as possible over sources and targets.
  private func chooseLinks(_ count: Int) -> [(source: Int, target: Int)] {
    guard count > 0 else { return [] }
    let order = choose(nodes.count, of: nodes)
    return (0..<min(count, nodes.count * (nodes.count - 1))).map { index in
      let source = index % nodes.count
      let step = 1 + index / nodes.count
      return (order[source], order[(source + step) % nodes.count])
    }
  }
}
