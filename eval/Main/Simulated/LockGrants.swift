internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs simulated trials of locks under crashes, contention and partitions.
enum LockGrants {
  /// The workload and faults of a trial.
  private enum Kind: String, CaseIterable {
    case owned = "owners, crashes"
    case contended = "all compete"
    case split = "owners, partitions"
  }

  static func run(_ measurement: Measurement) throws -> Outcome {
    let duration = measurement.options.duration
    let runs = try SeededRuns(measurement) { seed in
      try Kind.allCases.map { kind in
        var trial = LockGrantTrial(
          .init(
            seed: seed,
            hasSplits: kind == .split,
            isContended: kind == .contended,
            duration: duration
          )
        )
        return try trial.run()
      }
    }
    var outcome = Outcome()
    outcome.failures = runs.failures
    var rows = [
      ["", "granted", "crashes", "splits", "by two", "contested", "one holder p50 s", "max s"]
    ]
    let fields: [(name: String, count: KeyPath<LockGrantTrial.Report, Int>)] = [
      ("grants", \.grants), ("crashes", \.crashes), ("splits", \.splits),
      ("shared_grants", \.sharedGrants), ("contested", \.contested),
    ]
    for (index, kind) in Kind.allCases.enumerated() {
      let reports = runs.reports.map { $0[index] }
      let counts = fields.map { field in reports.reduce(0) { $0 + $1[keyPath: field.count] } }
      for (field, count) in zip(fields, counts) { outcome.add(["\(kind)_\(field.name)": count]) }
      let settled = reports.map { $0.settledAfter.milliseconds / 1_000 }.sorted()
      let times: [Double] = [settled.isEmpty ? 0 : settled[settled.count / 2], settled.last ?? 0]
      rows.append(
        [kind.rawValue] + counts.map { "\($0)" }
          + times.map { kind == .contended ? "" : NumberText.trimmed($0, 1) }
      )
      outcome.add(["\(kind)_settled_p50_s": times[0], "\(kind)_settled_max_s": times[1]])
    }
    outcome.lines = TextTable.lines(rows)
    return outcome
  }
}
