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

  static func run(_ measurement: Measurement) throws(CommandError) -> Outcome {
    let options = measurement.options
    var reports: [Kind: [LockGrantTrial.Report]] = [:]
    var outcome = Outcome()
    for run in 0..<UInt64(options.runs) {
      measurement.progress.report("run \(run + 1) of \(options.runs)")
      for kind in Kind.allCases {
        var trial = LockGrantTrial(
          .init(
            seed: options.seed &+ run,
            hasSplits: kind == .split,
            isContended: kind == .contended,
            duration: options.duration
          )
        )
        do throws(Violation) {
          reports[kind, default: []].append(try trial.run())
        } catch {
          outcome.failures.append("\(kind.rawValue), seed \(options.seed &+ run): \(error)")
        }
      }
    }
    var rows = [
      ["", "granted", "crashes", "splits", "by two", "contested", "one holder p50 s", "max s"]
    ]
    let fields: [(name: String, count: KeyPath<LockGrantTrial.Report, Int>)] = [
      ("grants", \.grants), ("crashes", \.crashes), ("splits", \.splits),
      ("shared_grants", \.sharedGrants), ("contested", \.contested),
    ]
    for kind in Kind.allCases {
      let reports = reports[kind] ?? []
      let counts = fields.map { field in reports.reduce(0) { $0 + $1[keyPath: field.count] } }
      for (field, count) in zip(fields, counts) { outcome.add(["\(kind)_\(field.name)": count]) }
      let settled = reports.map { $0.settledAfter.milliseconds / 1_000 }.sorted()
      let times = [settled.isEmpty ? 0 : settled[settled.count / 2], settled.last ?? 0]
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
