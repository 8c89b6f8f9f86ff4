internal import GrapevineCommandLine
internal import GrapevineCore

/// Kills nodes and measures how long the survivors take to report them as down.
final class Detect: Experiment {
  /// Milliseconds until the first survivor reported each crash.
  private var firstReports: [Double] = []
  /// Milliseconds until all survivors reported each crash, by kill mode.
  private var completions: [KillMode: [Double]] = [:]
  private var pushPacketsPerNode: [Double] = []
  private var falseDown = 0

  override func measure() throws {
    try forEachRun { run in
      if run == 1 || options.victims > 1 { try startAndSettle(recordingDownReports: true) }
      try warmUp()
      if run == 1 { try measureIdleRate() }
      try startBackgroundWrites()
      try sleepRandomly()
      let victims = choose(options.victims, of: nodes)
      try crash(victims, options.kills[(run - 1) % options.kills.count])
      stopWrites()
      if options.victims == 1, run < options.runs { return try replace(victims[0], run) }
      falseDown += falseDownCount
      for node in nodes + victims { cluster.stop(node) }
    }
    report()
  }

  private func crash(_ victims: [Int], _ kind: KillMode) throws {
    let names = victims.map { cluster.name(of: $0) }
    cluster.resetPacketPeaks()
    let before = cluster.traffic(of: nodes.filter { !victims.contains($0) }).pushPackets
    let begin = cluster.now
    for victim in victims { kill(victim, kind) }
    let reached = try waitForDetection(of: names, since: begin)
    recordRun(reached, "report the crash", of: "survivors")
    try sleep(.seconds(1))
    peak.record(cluster.packetPeak(of: nodes))
    pushPacketsPerNode.append(
      (cluster.traffic(of: nodes).pushPackets - before) / Double(options.nodes)
    )
    if let first = reached.earliest { firstReports.append(first) }
    if let last = reached.completion { completions[kind, default: []].append(last) }
  }

  /// Starts a new node in place of the victim, so that each run has a cluster of the same size.
  private func replace(_ victim: Int, _ run: Int) throws {
    let fresh = try cluster.start("fresh-\(run)-0")
    cluster.join([fresh], through: pick(nodes))
    nodes.append(fresh)
    guard try waitForAgreement(on: .liveMembers) != nil else {
      throw CommandError("\(phase): the nodes did not agree again \(timeoutSuffix)")
    }
    cluster.stop(victim)
    try settle()
  }

  private func report() {
    let first = Percentiles(firstReports)
    let all = Percentiles(times.completions)
    let pushed = Percentiles(pushPacketsPerNode)
    var rows = [("until one survivor reports the crash", first), ("until all survivors do", all)]
    outcome.add([
      "detection_first_ms": first, "detection_all_ms": all, "false_down": falseDown,
      "converged": times.convergedShare, "victims": options.victims,
      "push_packets_per_node": pushed,
    ])
    for kill in KillMode.allCases {
      let percentiles = Percentiles(completions[kill] ?? [])
      if options.kills.count > 1 { rows.append(("  of nodes killed by \(kill)", percentiles)) }
      outcome.add(["\(kill)_detection_all_ms": percentiles])
    }
    outcome.add(peak.figures)
    if options.writerCount > 0 || options.linkSpeed != nil { outcome.add(options.workloadFigures) }
    outcome.lines = times.lines(rows, shareOf: "survivors that report the crash")
    addLine("live members reported down: \(falseDown)")
    if let pushed { addLine("push packets per node and run: \(pushed.text(digits: 1))") }
    outcome.lines += [peak.line] + problemLines
    checkFalseDown(falseDown)
  }
}
