internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// The wall-clock and processor time of a campaign, in seconds.
typealias ElapsedTime = (wall: Double, processor: Double)

// Formats the results of `simulate` as text and as JSON.
extension Simulate {
  /// Returns the heading of the report.
  ///
  /// With `--seeds`, the heading shows the range of seeds. Otherwise it shows all settings that the
  /// single seed generates.
  static func heading(_ options: Options) -> [String] {
    let first = hex(options.seed)
    if let count = options.givenSeeds {
      let range = "\(first) to \(hex(options.seed &+ UInt64(count - 1)))"
      return ["simulate: seeds \(range); to run them again: --seed \(first) --seeds \(count)"]
    }
    let rows = Campaign.swarm(options.seed, options).options.lines.map { [$0.name, $0.value] }
    return TextTable.lines([["chosen by seed", first]] + rows, alignLeft: true)
  }

  static func lines(_ tally: Tally, _ options: Options, _ time: ElapsedTime) -> [String] {
    var lines: [String] = []
    if tally.seedCount > 0 {
      lines += summary(tally, time) + [""]
      lines += rarePathTable(tally, isSingleSeed: options.givenSeeds == nil) + [""]
    }
    let seeds = tally.seedCount == 1 ? "1 seed" : "\(tally.seedCount) seeds"
    lines.append("fingerprint \(hex(tally.fingerprint)) of \(seeds)")
    if missesPaths(tally, options) {
      lines += ["", "failed: no run took these rare paths, though each is expected in 200 seeds:"]
      lines += tally.neverHit.map { "  \(PathTitle.of($0.name)): \($0.meaning)" }
    }
    for failed in tally.failures.sorted(by: { $0.index < $1.index }) {
      lines += [""] + Self.lines(failed, options)
    }
    return lines
  }

  private static func lines(_ failed: Tally.FailedRun, _ options: Options) -> [String] {
    let isViolation = failed.failure.kind == .brokenInvariant
    let reason = isViolation ? "violated an invariant" : "did not converge"
    var lines = ["failed: seed \(hex(failed.seed)) \(reason):", "  \(failed.failure.violation)"]
    if !failed.failure.pending.isEmpty {
      lines += ["still pending:"] + failed.failure.pending.map { "  \($0)" }
    }
    return lines + ["to replay it:", "  \(replayCommand(failed.seed, options))"]
  }

  private static func summary(_ tally: Tally, _ time: ElapsedTime) -> [String] {
    let virtual = Double(tally.virtualMilliseconds) / 1e3
    var rows = [
      ["seeds", "\(tally.seedCount)"], ["virtual hours", (virtual / 3_600).fixed(2)],
      ["processes started", "\(tally.processes)"], ["steps", "\(tally.steps)"],
      ["packets sent", "\(tally.packets)"], ["streams opened", "\(tally.streams)"],
      ["batches written", "\(tally.writes)"],
    ]
    if let healing = Percentiles(tally.convergenceTimes) {
      for (name, value) in [("p50", healing.p50), ("p99", healing.p99), ("max", healing.max)] {
        rows.append(["converged after, \(name) ms", NumberText.milliseconds(value)])
      }
    }
    rows += [
      ["processor seconds", time.processor.fixed(2)], ["wall seconds", time.wall.fixed(2)],
      ["× real time, by wall clock", (virtual / max(time.wall, 1e-6)).fixed(0)],
      ["× real time, by processor", (virtual / max(time.processor, 1e-6)).fixed(0)],
    ]
    return TextTable.lines(rows)
  }

  private static func rarePathTable(_ tally: Tally, isSingleSeed: Bool) -> [String] {
    var rows = [["path", "times", "seeds"]]
    for (index, path) in CoverageCounter.all.enumerated()
    where !isSingleSeed || tally.counts[index] > 0 {
      rows.append([PathTitle.of(path.name), "\(tally.counts[index])", "\(tally.seedCounts[index])"])
    }
    let table = TextTable.lines(isSingleSeed ? rows.map { $0.dropLast() } : rows)
    let never = tally.neverHit.map { PathTitle.of($0.name) }
    guard !never.isEmpty, !isSingleSeed else { return table }
    return table + [""] + ["never taken:"] + TextLayout.listed(never, 78).map { "  \($0)" }
  }

  /// Returns the object that `--json` writes, which contains nothing machine-dependent.
  static func json(_ tally: Tally, _ options: Options) -> JSON {
    let failure = tally.firstFailure.map { failed -> JSON in
      [
        "seed": hex(failed.seed),
        "kind": failed.failure.kind == .brokenInvariant ? "invariant" : "convergence",
        "check": failed.failure.violation.check,
        "detail": failed.failure.violation.description,
        "replay": replayCommand(failed.seed, options),
      ]
    }
    let paths = CoverageCounter.all.enumerated().map { index, path in
      (path.name, ["times": tally.counts[index], "seeds": tally.seedCounts[index]] as JSON)
    }
    return [
      "scenario": options.scenario.rawValue, "nodes": options.givenNodes,
      "network": options.network.rawValue, "interval_ms": JSON.null,
      "seed": options.seed, "loss": JSON.null, "runs": options.seeds,
      "duration_ms": options.duration.milliseconds, "passed": tally.seedCount,
      "fingerprint": hex(tally.fingerprint), "virtual_ms": tally.virtualMilliseconds,
      "processes": tally.processes, "steps": tally.steps, "packets": tally.packets,
      "streams": tally.streams, "writes": tally.writes,
      "healing_ms": Percentiles(tally.convergenceTimes),
      "sometimes": JSON.object(paths), "failure": failure,
    ]
  }
}
