internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation
internal import GrapevineTrials

/// The scenario `survey-services`, which runs random services with and without their protection.
enum ServiceSurvey {
  private struct Result {
    let service: OrdinaryService
    let protected: ServiceTrial.Report
    let control: ServiceTrial.Report
  }

  static func run(_ measurement: Measurement) throws -> Outcome {
    let trace = measurement.options.printsTrace ? Trace { StandardOutput.write(lines: [$0]) } : nil
    guard !measurement.options.drawsBanks else { return try runBanks(measurement, trace: trace) }
    let runs = try SeededRuns(measurement) { seed in
      let service = OrdinaryService(seed: seed)
      let (protected, control) = try ServiceTrial.compare(service, trace: trace)
      return Result(service: service, protected: protected, control: control)
    }
    var outcome = runs.outcome(summing: [
      "requests": \.protected.requestCount, "failed": \.protected.failureCount,
      "failed_unprotected": \.control.failureCount, "reloads": \.protected.reloadCount,
    ])
    outcome.add(["healthy": runs.reports.count { $0.control.failureCount == 0 }])
    outcome.lines =
      TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
      + overloads(in: runs.reports)
    outcome.add(["results": runs.reports.map(json)])
    return outcome
  }

  /// Runs each bank without faults and without fencing, and then with both.
  private static func runBanks(_ measurement: Measurement, trace: Trace?) throws -> Outcome {
    let runs = try SeededRuns(measurement) { seed in
      try [false, true].map {
        try ServiceTrial(OrdinaryService(bank: seed, hasFaults: $0), trace: trace).run()
      }
    }
    var outcome = runs.outcome(summing: [
      "deposits": \.[0].requestCount, "unanswered": \.[0].failureCount, "loads": \.[0].loadCount,
      "deposits_with_faults": \.[1].requestCount, "unanswered_with_faults": \.[1].failureCount,
    ])
    outcome.lines = TextTable.lines(outcome.figures.map { [$0.name, $0.value.line] })
    return outcome
  }

  private static func overloads(in results: [Result]) -> [String] {
    let groups = Dictionary(grouping: results) { result -> String in
      guard result.service.shardCount != nil else { return "plain" }
      guard result.service.concurrencyLimit == nil else { return "sharded, with a limit" }
      return "sharded, timeout \(result.service.timeout <= .seconds(3) ? "1 to 3" : "10") s"
    }
    let rows = groups.sorted { $0.key < $1.key }.compactMap { name, results -> [String]? in
      let shares = results.compactMap(\.protected.usefulPercent).sorted()
      return shares.first.map { [name, "\(shares.count)", "\(shares[shares.count / 2])", "\($0)"] }
    }
    let heading = ["% of the capacity under overload", "services", "median", "worst"]
    return rows.isEmpty ? [] : [""] + TextTable.lines([heading] + rows)
  }

  private static func json(_ result: Result) -> JSON {
    [
      "seed": result.service.seed, "conditions": result.service.conditions,
      "requests": result.protected.requestCount, "failed": result.protected.failureCount,
      "failed_unprotected": result.control.failureCount, "reloads": result.protected.reloadCount,
      "capacity_percent": result.protected.usefulPercent,
    ]
  }
}
