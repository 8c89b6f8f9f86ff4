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
  private var stopped: [Int] = []
  private var lag = WriteLag()
  private lazy var ghostDetector = GhostDetector(
    gracePeriod: options.expiry + options.interval * 10
  )
  private var actionCounts: [Action: Int] = [:]
  private var finalAgreementTime: Duration?

  /// A change to the cluster's membership.
  private enum Action: String, CaseIterable {
    case start = "started"
    case restart = "restarted"
    case silence = "died silently"
    case close = "died with closed sockets"
    case leave = "left"
  }

  override func measure() throws {
    try startAndSettle(recordingDownReports: true)
    try warmUp()
    try measureIdleRate()
    cluster.resetPacketPeaks()
    try runChurn()
    // Wait for pending joins, leaves and writes to finish.
    let end = cluster.now + timeout
    while cluster.now < end, !joining.isEmpty || !leaving.isEmpty || lag.pendingCount > 0 {
      try observe(until: cluster.now + options.interval / 2)
      try advanceJoinsAndLeaves()
      progress.report("waiting for the last nodes and writes")
    }
    let isComplete = joining.isEmpty && leaving.isEmpty
    phase = "at the end"
    finalAgreementTime = try waitForAgreement(on: .liveMembers)
    peak.record(cluster.packetPeak(of: nodes))
    try sleep(ghostDetector.gracePeriod, "waiting until all former members have expired")
    ghostDetector.found.formUnion(ghosts)
    reportCounts()
    if !isComplete || finalAgreementTime == nil {
      fail("the \(nodes.count) remaining nodes did not agree \(timeoutSuffix)")
    }
  }

  /// Performs writes and membership changes for `--duration`.
  private func runChurn() throws {
    let begin = cluster.now
    let end = begin + options.duration
    var nextAction = begin + options.interval
    var nextWrite = begin + options.interval / 2
    while cluster.now < end {
      try observe(until: min(end, nextAction, nextWrite))
      if cluster.now >= nextWrite {
        // Scan before the write, so that the scan doesn't add to the measured lag.
        ghostDetector.scan(nodes, of: cluster, stopTimes)
        try write()
        nextWrite = nextWrite + options.interval
      }
      if cluster.now >= nextAction {
        try performRandomAction()
        nextAction = nextAction + options.interval * 4
      }
      try advanceJoinsAndLeaves()
      progress.report("\(elapsed(since: begin, of: options.duration)), \(nodes.count) members")
    }
  }

  private func observe(until end: Instant) throws {
    try cluster.observe(until: end) { node in
      lag.poll(node, of: cluster)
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
  private func performRandomAction() throws {
    let action = chooseAction()
    actionCounts[action, default: 0] += 1
    switch action {
    case .start: join(try cluster.start("newcomer-\(actionCounts[.start] ?? 0)"))
    case .restart:
      let node = stopped.remove(at: measurement.random.index(stopped.count))
      let keepsAddress = measurement.random.chance(1, outOf: 2)
      // Count the previous instance as gone from now on. Every node should drop it as soon as the
      // node learns of the new instance.
      ghostDetector.recordGone(cluster.id(of: node), at: cluster.now)
      try cluster.restart(node, atSameAddress: keepsAddress)
      join(node)
    case .silence, .close:
      let node = pick(nodes)
      lag.remove(node)
      kill(node, action == .silence ? .silence : .close)
      stopped.append(node)
    case .leave:
      let node = nodes.remove(at: measurement.random.index(nodes.count))
      lag.remove(node)
      ghostDetector.recordGone(cluster.id(of: node), at: cluster.now)
      stopTimes.record(node, of: cluster)
      cluster.leave(node)
      leaving.append((node, cluster.now + options.interval * 4))
    }
  }

  /// Picks a random action that keeps the cluster near its initial size.
  private func chooseAction() -> Action {
    let count = nodes.count + joining.count
    let additions: [Action] = stopped.isEmpty ? [.start] : [.start, .restart]
    let removals: [Action] = [.silence, .close, .leave]
    let isTooSmall = count <= max(2, options.nodes * 3 / 4) || nodes.count <= 2
    let actions =
      isTooSmall ? additions : count >= options.nodes * 5 / 4 ? removals : additions + removals
    return actions[measurement.random.index(actions.count)]
  }

  private func join(_ node: Int) {
    joining.append((node, cluster.now))
    cluster.join([node], through: pick(nodes))
  }

  /// Adds joined nodes to `nodes`, retries stalled joins, and stops nodes that have left.
  ///
  /// A join stalls if the contacted member has died.
  private func advanceJoinsAndLeaves() throws {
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
      stopped.append(node)
    }
    leaving.removeAll { $0.until <= now }
  }
}

extension Churn {
  private func reportCounts() {
    let lags = Percentiles(lag.lags)
    let falseDown = stopTimes.falsePositives(in: cluster.downReports).count
    let actions = Action.allCases.map { "\(actionCounts[$0] ?? 0) \($0.rawValue)" }
    let agreement = finalAgreementTime.map { "\(NumberText.milliseconds($0.milliseconds)) ms" }
    let abandoned = "\(lag.abandonedCount) whose writer left or died before all had them"
    outcome.lines = TextTable.times([("until all live members have a write", lags)]) + [""]
    outcome.lines += TextLayout.wrapped("nodes: " + actions.joined(separator: ", "))
    outcome.lines += TextLayout.wrapped("writes: \(lag.writeCount), not counting \(abandoned)")
    addLine("live members reported down: \(falseDown)")
    addLine("ghosts: \(ghostDetector.found.count)")
    addLine("until all nodes agreed at the end: \(agreement ?? "never")")
    outcome.lines += [peak.line] + problemLines
    outcome.add([
      "false_down": falseDown, "lag_ms": lags, "ghosts": ghostDetector.found.count,
      "writes": lag.writeCount, "writes_not_held": lag.pendingCount,
      "agreement_ms": finalAgreementTime?.milliseconds,
    ])
    for action in Action.allCases { outcome.add(["nodes_\(action)": actionCounts[action] ?? 0]) }
    outcome.add(peak.figures)
    checkFalseDown(falseDown)
    if lag.pendingCount > 0 { fail("\(lag.pendingCount) writes did not reach all live members") }
    if !ghostDetector.found.isEmpty {
      fail("ghosts" + Measurement.listSuffix(ghostDetector.found.sorted().map(\.description)))
    }
  }
}
