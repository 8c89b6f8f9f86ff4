internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import Synchronization

/// Holds random clusters against the promise on delay and the budget for traffic.
final class Survey: Sendable {
  private let options: Options
  private let results: Mutex<[Int: Result<SurveyReport, any Error>]> = Mutex([:])

  /// One in this many clusters may be late, and one may be over the budget.
  private static let tolerance: Int = 100
  /// The multiple of its limit that no delay may reach.
  private static let latenessLimit: Double = 3
  /// The number of clusters in each list of the worst.
  private static let listLength: Int = 5

  init(_ options: Options) { self.options = options }

  func run(_ progress: EvalScenarios.Progress) throws -> Outcome {
    try SeedPool.run(count: options.runs, jobs: options.givenJobs) { done in
      progress.report("\(done) of \(options.runs) clusters")
    } body: { [self] index in
      let cluster = cluster(at: index)
      TrapReport.setMessage("eval: a trap; to repeat it: \(command(for: cluster))\n")
      let result = Result { try SurveyTrial(cluster).run() }
      results.withLock { $0[index] = result }
      return true
    }
    var (reports, violations): ([SurveyReport], [String]) = ([], [])
    for (index, result) in results.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
      switch result {
      case .success(let report): reports.append(report)
      case .failure(let error): violations.append(failure("\(error)", in: cluster(at: index)))
      }
    }
    var outcome = outcome(of: reports)
    outcome.failures += violations
    return outcome
  }

  func outcome(of reports: [SurveyReport]) -> Outcome {
    let (late, costly) = (reports.filter(\.isLate), reports.filter(\.isOverBudget))
    var outcome = Outcome()
    outcome.add([
      "clusters": reports.count, "late": late.count, "over_budget": costly.count,
      "with_detachments": reports.count { $0.detachmentCount > 0 },
    ])
    outcome.lines =
      LimitPlot.lines(reports.map { ($0.delay.milliseconds, $0.cluster.delayLimit.milliseconds) })
      + list(
        "the slowest for their limit, by the delay of 19 in 20 writes:",
        reports.sorted { $0.lateness > $1.lateness }
      )
      + list("over the budget:", costly.sorted { $0.packets > $1.packets })
      + [""] + TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    outcome.add(["results": reports.map(Self.json)])
    for (count, fault) in [(late.count, "late"), (costly.count, "over the budget")]
    where count * Self.tolerance > reports.count {
      outcome.failures.append("\(fault): \(count) of \(reports.count) clusters, more than 1 %")
    }
    for report in reports {
      let faults: [(applies: Bool, text: String)] = [
        (report.lateness >= Self.latenessLimit, "\(report.lateness.fixed(1)) times the limit"),
        (report.detachmentCount > 0, "a healthy node detached itself"),
        (!report.hasConverged, "a member never caught up"),
      ]
      outcome.failures += faults.filter(\.applies).map { failure($0.text, in: report.cluster) }
    }
    return outcome
  }

  private func cluster(at index: Int) -> OrdinaryCluster {
    let cluster = OrdinaryCluster(seed: options.seed &+ UInt64(index), sizeLimit: options.nodes)
    return options.drawsBadDays ? cluster.onBadDay : cluster
  }

  private func command(for cluster: OrdinaryCluster) -> String {
    options.command(repeating: cluster.seed) + (options.givenNodes.map { " --nodes \($0)" } ?? "")
  }

  private func failure(_ text: String, in cluster: OrdinaryCluster) -> String {
    "\(text)\n    \(command(for: cluster))"
  }

  private func list(_ title: String, _ reports: [SurveyReport]) -> [String] {
    let entries = reports.prefix(Self.listLength).flatMap { report -> [String] in
      let isNear = report.lateness > report.delay / report.cluster.delayLimit
      let pair =
        isNear
        ? [report.nearDelay, report.cluster.nearDelayLimit]
        : [report.delay, report.cluster.delayLimit]
      let times = pair.map { $0.milliseconds.fixed(1) }
      let figures =
        "\(times[0]) of \(times[1]) ms\(isNear ? " in a zone" : ""), "
        + "\(report.packets) of \(report.packetBudget) packets/s, "
        + "\(report.bytes / 1_000) of \(report.byteBudget / 1_000) kB/s"
      let details = TextLayout.listed(report.cluster.conditions, 76)
      return ["  " + figures] + (details + [command(for: report.cluster)]).map { "    " + $0 }
    }
    return entries.isEmpty ? [] : ["", title] + entries
  }

  private static func json(_ report: SurveyReport) -> JSON {
    let cluster = report.cluster
    return [
      "seed": cluster.seed, "nodes": cluster.size, "trip_ms": cluster.trip.milliseconds,
      "jitter_percent": cluster.jitterPercent, "regions": cluster.regionCount,
      "zones": cluster.zoneCount, "near_delay_ms": report.nearDelay.milliseconds,
      "near_limit_ms": cluster.nearDelayLimit.milliseconds, "crossing_bytes": report.crossingBytes,
      "loss": Double(cluster.lossPerMille) / 1_000, "writes_per_second": report.writeRate,
      "steady_writes_per_second": cluster.rate, "writers": cluster.writerCount,
      "burst": cluster.burstLength,
      "value_size": cluster.valueSize, "broadcasts_per_second": cluster.broadcastRate,
      "trouble": cluster.trouble?.rawValue, "delay_ms": report.delay.milliseconds,
      "limit_ms": cluster.delayLimit.milliseconds, "packets": report.packets,
      "packet_budget": report.packetBudget, "bytes": report.bytes,
      "byte_budget": report.byteBudget, "detachments": report.detachmentCount,
      "large_delay_ms": report.largeDelay?.milliseconds,
      "conditions": cluster.conditions.joined(separator: ", "),
    ]
  }
}
