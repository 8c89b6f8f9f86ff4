internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// Reports what reads cost, and how long large work makes them wait.
enum Reads {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    let costs: [JSON] = try Read.allCases.map { read in
      measurement.progress.report(read.title)
      return ["time_us": try microseconds(of: read.prepare(memberCount: options.nodes))]
    }
    let runs: [[Duration]] = try (0..<options.runs).map { run in
      let trial = try StallTrial(keyCount: options.keyCount, memberCount: options.nodes)
      return try StallTrial.Work.allCases.map { work in
        measurement.progress.report("run \(run + 1): \(work.title)")
        return try trial.longestWait(during: work)
      }
    }
    let waits: [JSON] = runs[0].indices.map { index in
      ["longest_wait_ms": runs.map { $0[index] }.sorted()[runs.count / 2].milliseconds]
    }
    func rows(_ names: [String], _ values: [JSON]) -> Column.Rows {
      zip(names, values).map { ($0, $1) }
    }
    let (reads, works) = (Read.allCases, StallTrial.Work.allCases)
    let (cost, wait) = (
      Column("µs", "time_us", digits: 2), Column("longest wait, ms", "longest_wait_ms", digits: 2)
    )
    var outcome = Outcome()
    outcome.figures = [
      ("reads", .object(rows(reads.map(\.rawValue), costs))),
      ("stalls", .object(rows(works.map(\.rawValue), waits))),
    ]
    outcome.lines = TextTable.lines("read", [cost], rows(reads.map(\.title), costs)) + [""]
    outcome.lines += TextTable.lines("while", [wait], rows(works.map(\.title), waits))
    return outcome
  }

  /// Returns the time of one read, in the median of nine batches.
  private static func microseconds(of read: (Int) throws -> Int) rethrows -> Double {
    let count: Int = 200
    let times = try (0..<9).map { _ in
      try ContinuousClock().measure { try Benchmark.loop(count, read) }
    }
    return times.sorted()[4] / .microseconds(count)
  }
}
