internal import GrapevineCommandLine
internal import GrapevineCore

/// Partitions the network and measures how long the nodes take to converge after it heals.
final class Heal: Experiment {
  private var healTimes: [Double] = []
  private var falseDown = 0
  /// The number of `down` events about the other side that were emitted after the partition healed.
  private var lateDown = 0
  /// The number of duplicate `down` events about victims.
  private var repeatedDown = 0
  private var ghostCount = 0

  override func measure() throws {
    try forEachRun { _ in try splitAndHeal() }
    let percentiles = Percentiles(healTimes)
    outcome.lines = TextTable.times([("from healing until all nodes agree", percentiles)]) + [""]
    addLine("runs that converged: \(healTimes.count) of \(options.runs)")
    addLine("members reported down by their own side: \(falseDown)")
    addLine("members of the other side reported down after healing: \(lateDown)")
    addLine("ghosts, which are listed but don't exist: \(ghostCount)")
    if options.victims > 0 { addLine("victims reported down twice by one node: \(repeatedDown)") }
    addLine(peak.line)
    outcome.add([
      "heal_ms": percentiles, "false_down": falseDown, "ghosts": ghostCount,
      "converged": Double(healTimes.count) / Double(options.runs), "late_down": lateDown,
      "repeated_down": repeatedDown, "length_ms": options.length.milliseconds,
    ])
    outcome.add(peak.figures)
    if falseDown > 0 { fail("members reported down by their own side: \(falseDown)") }
    if ghostCount > 0 { fail("\(ghostCount) listed members don't exist") }
  }

  private func splitAndHeal() throws {
    try startAndSettle(recordingDownReports: true)
    try warmUp()
    try measureIdleRate()
    let all = nodes
    let sides = chooseSides()
    cluster.resetPacketPeaks()
    let victims = choose(options.victims, of: nodes)
    for victim in victims { kill(victim) }
    cluster.split(sides)
    try write(on: sides.map { $0.filter { !victims.contains($0) } }.filter { !$0.isEmpty })
    cluster.heal()
    let healedAt = cluster.now
    // Allow twice the guaranteed convergence time.
    let limit = max(.seconds(120), options.interval * 240)
    let time = try waitForAgreement(on: .everything, within: limit)
    if let time {
      healTimes.append(time.milliseconds)
    } else {
      failRun("the nodes did not agree within \(limit.text)")
    }
    // Wait for late `down` events caused by the partition, and for the victims to expire.
    let delay = options.interval * 10 + (victims.isEmpty ? .zero : options.expiry)
    try sleep(delay, "after the split")
    if time != nil, !cluster.agree(nodes, on: .everything) {
      failRun("the nodes agreed, but \(delay.text) later did not")
    }
    peak.record(cluster.packetPeak(of: nodes))
    countBadReports(sides, healedAt: healedAt)
    ghostCount += ghosts.count
    for node in all { cluster.stop(node) }
  }

  private func chooseSides() -> [[Int]] {
    var remaining = choose(nodes.count, of: nodes)[...]
    return (options.shape.sizes(of: nodes.count) ?? []).map { size in
      defer { remaining = remaining.dropFirst(size) }
      return remaining.prefix(size).sorted()
    }
  }

  /// Writes on each side in round-robin order for the length of the partition.
  private func write(on sides: [[Int]]) throws {
    let begin = cluster.now
    let end = begin + options.length
    let writeInterval = max(options.length / 100, options.interval / 5)
    var count = 0
    while cluster.now < end {
      let writer = pick(sides[count % sides.count])
      try cluster.update(writer, [.set("key-\(count % 10)", to: "value \(count)")])
      count += 1
      try cluster.sleep(min(writeInterval, end.duration(since: cluster.now))) {
        showProgress("split for \(elapsed(since: begin, of: options.length))")
      }
    }
  }

  /// Counts the false, late and duplicate `down` events.
  private func countBadReports(_ sides: [[Int]], healedAt: Instant) {
    var sideOf: [String: Int] = [:]
    for (index, side) in sides.enumerated() {
      for node in side { sideOf[cluster.name(of: node)] = index }
    }
    let reports = cluster.downReports
    let falsePositives = stopTimes.falsePositives(in: reports)
    let distinct = Set(
      reports.filter { stopTimes.time(of: $0.member) != nil }.map { "\($0.node) \($0.member)" }
    )
    repeatedDown += reports.count - falsePositives.count - distinct.count
    for report in falsePositives {
      if sideOf[cluster.name(of: report.node)] == sideOf[report.member.name] {
        falseDown += 1
      } else if report.time > healedAt {
        lateDown += 1
      }
    }
  }
}
