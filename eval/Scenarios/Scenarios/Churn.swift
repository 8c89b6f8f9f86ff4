internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures write replication while nodes join, crash, leave and restart.
///
/// ``nodes`` contains only the nodes that have finished joining.
final class Churn: Experiment {
  /// Nodes that are joining, with the start time of their latest attempt.
  private var joining: [(node: Int, since: Instant)] = []
  /// Nodes that have left, with the time at which to stop them.
  private var leaving: [(node: Int, until: Instant)] = []
  /// Stopped nodes, which can be restarted.
  private var gone: [Int] = []
  private var lag = WriteLag()
  private lazy var hunt = GhostHunt(patience: options.expiry + options.interval * 10)
  private var counts: [Deed: Int] = [:]
  private var lastAgreement: Duration?

  /// A change to the cluster's membership.
  private enum Deed: String, CaseIterable {
    case start = "started"
    case restart = "restarted"
    case silence = "died silently"
    case close = "died with closed sockets"
    case leave = "left"
  }

  override func measure() throws {
    try startSteady(keepingDownReports: true)
    try warmUp()
    try idleRate()
    cluster.resetPacketPeaks()
    try disturb()
    // Wait for pending joins, leaves and writes to finish.
    let end = cluster.now + patience
    while cluster.now < end, !joining.isEmpty || !leaving.isEmpty || lag.pendingCount > 0 {
      try observe(until: cluster.now + options.interval / 2)
      try proceed()
      progress.report("waiting for the last nodes and writes")
    }
    let isComplete = joining.isEmpty && leaving.isEmpty
    title = "at the end"
    lastAgreement = try agreement(on: .living)
    peak.note(cluster.packetPeak(of: nodes))
    try sleep(hunt.patience, "waiting until all former members have expired")
    hunt.found.formUnion(ghosts)
    reportCounts()
    if !isComplete || lastAgreement == nil {
      fail("the \(nodes.count) remaining nodes did not agree \(inTime)")
    }
  }

  /// Performs writes and membership changes for `--duration`.
  private func disturb() throws {
    let begin = cluster.now
    let end = begin + options.duration
    var nextDeed = begin + options.interval
    var nextWrite = begin + options.interval / 2
    while cluster.now < end {
      try observe(until: min(end, nextDeed, nextWrite))
      if cluster.now >= nextWrite {
        // Scan before the write, so that the scan doesn't add to the measured lag.
        hunt.look(at: nodes, of: cluster, deaths)
        try write()
        nextWrite = nextWrite + options.interval
      }
      if cluster.now >= nextDeed {
        try act()
        nextDeed = nextDeed + options.interval * 4
      }
      try proceed()
      progress.report("\(elapsed(since: begin, of: options.duration)), \(nodes.count) members")
    }
  }

  private func observe(until end: Instant) throws {
    try cluster.observe(until: end) { node in
      lag.look(at: node, of: cluster)
      return true
    }
  }

  private func write() throws {
    let writer = pick(nodes)
    let begin = cluster.now
    let count = lag.writeCount
    try cluster.update(writer, [.set("key-\(count % 10)", to: "value \(count)")])
    lag.add(by: writer, of: cluster, at: begin, for: nodes)
  }
}

// MARK: Membership changes
extension Churn {
  private func act() throws {
    let deed = chooseDeed()
    counts[deed, default: 0] += 1
    switch deed {
    case .start: join(try cluster.start("newcomer-\(counts[.start] ?? 0)"))
    case .restart:
      let node = gone.remove(at: measurement.random.index(gone.count))
      let isSame = measurement.random.chance(1, outOf: 2)
      // Every node should drop the previous instance as soon as it learns of the new one.
      hunt.noteEnd(cluster.id(of: node), at: cluster.now)
      try cluster.restart(node, atSameAddress: isSame)
      join(node)
    case .silence, .close:
      let node = pick(nodes)
      lag.remove(node)
      kill(node, deed == .silence ? .silence : .close)
      gone.append(node)
    case .leave:
      let node = nodes.remove(at: measurement.random.index(nodes.count))
      lag.remove(node)
      hunt.noteEnd(cluster.id(of: node), at: cluster.now)
      deaths.note(node, of: cluster)
      cluster.leave(node)
      leaving.append((node, cluster.now + options.interval * 4))
    }
  }

  /// Picks a random action that keeps the cluster near its initial size.
  private func chooseDeed() -> Deed {
    let count = nodes.count + joining.count
    let comes: [Deed] = gone.isEmpty ? [.start] : [.start, .restart]
    let goes: [Deed] = [.silence, .close, .leave]
    let isFew = count <= max(2, options.nodes * 3 / 4) || nodes.count <= 2
    let deeds = isFew ? comes : count >= options.nodes * 5 / 4 ? goes : comes + goes
    return deeds[measurement.random.index(deeds.count)]
  }

  private func join(_ node: Int) {
    joining.append((node, cluster.now))
    cluster.join([node], through: pick(nodes))
  }

  /// Promotes nodes that have joined, retries stalled joins, and stops nodes that have left.
  ///
  /// A join stalls if the member that it contacted has died.
  private func proceed() throws {
    let waiting = joining
    joining = []
    for (node, since) in waiting {
      if cluster.liveMemberCount(at: node) > nodes.count / 2 {
        nodes.append(node)
      } else if since + options.interval * 10 <= cluster.now {
        join(node)
      } else {
        joining.append((node, since))
      }
    }
    let now = cluster.now
    for (node, until) in leaving where until <= now {
      cluster.stop(node)
      gone.append(node)
    }
    leaving.removeAll { $0.until <= now }
  }
}

extension Churn {
  private func reportCounts() {
    let lags = Percentiles(lag.lags)
    let falseDown = deaths.wrong(cluster.downReports).count
    let deeds = Deed.allCases.map { "\(counts[$0] ?? 0) \($0.rawValue)" }
    let agreement = lastAgreement.map { "\(NumberText.milliseconds($0.milliseconds)) ms" }
    let void = "\(lag.voidCount) whose writer left or died before all had them"
    outcome.lines = TextTable.times([("until all live members have a write", lags)]) + [""]
    outcome.lines += TextLayout.wrapped("nodes: " + deeds.joined(separator: ", "))
    outcome.lines += TextLayout.wrapped("writes: \(lag.writeCount), not counting \(void)")
    show("live members reported down: \(falseDown)")
    show("ghosts: \(hunt.found.count)")
    show("until all nodes agreed at the end: \(agreement ?? "never")")
    outcome.lines += [peak.line] + notes
    outcome.add([
      "false_down": falseDown, "lag_ms": lags, "ghosts": hunt.found.count,
      "writes": lag.writeCount, "writes_not_held": lag.pendingCount,
      "agreement_ms": lastAgreement?.milliseconds,
    ])
    for deed in Deed.allCases { outcome.add(["nodes_\(deed)": counts[deed] ?? 0]) }
    outcome.add(peak.figures)
    checkFalseDown(falseDown)
    if lag.pendingCount > 0 { fail("\(lag.pendingCount) writes did not reach all live members") }
    if !hunt.found.isEmpty {
      fail("ghosts" + Measurement.list(hunt.found.sorted().map(\.description)))
    }
  }
}
