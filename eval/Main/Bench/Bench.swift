internal import EvalScenarios
internal import GrapevineCommandLine

/// Runs the microbenchmarks, and reports their instruction counts, allocations and times.
enum Bench {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    let benchmarks = options.benchmarkFilter.map(Benchmark.named) ?? Benchmark.all
    if let count = options.operations {
      var outcome = Outcome()
      for benchmark in benchmarks { outcome.lines.append(try runForProfiler(benchmark, count)) }
      return outcome
    }
    let thresholds = try loadThresholds(options)
    // Don't truncate the file yet: it may also be the input, and must survive a failed run.
    let record = try options.recordPath.map { path in try OutputFile(path: path, truncate: false) }
    let results = try measure(benchmarks, measurement.progress)
    var outcome = outcome(results)
    if let thresholds {
      let checkResult = thresholds.check(results)
      outcome.failures += checkResult.failures
      outcome.lines +=
        checkResult.improvements.isEmpty ? [] : ["", "better than \(options.checkPath ?? ""):"]
      outcome.lines += checkResult.improvements.map { "  \($0)" }
    }
    try record?.write(Thresholds.json(results).text + "\n")
    return outcome
  }

  /// Rejects unknown benchmark names and conflicting options.
  static func validate(_ options: Options) throws {
    if let only = options.benchmarkFilter, Benchmark.named(only).isEmpty {
      let advice = "eval bench --help lists the families"
      throw UsageError(unknown: "benchmark", only, among: Benchmark.allNames, advice: advice)
    }
    let files = [
      ("--check", options.checkPath), ("--record", options.recordPath),
      ("--json", options.jsonPath),
    ]
    if options.operations != nil, let (name, _) = files.first(where: { $0.1 != nil }) {
      throw UsageError("--operations measures nothing for \(name): leave out \(name)")
    }
    if options.recordPath != nil, options.benchmarkFilter != nil {
      throw UsageError("--record is for all benchmarks: leave out --only")
    }
  }

  /// Runs only a benchmark's setup, its warm-up and `count` operations, for use under a profiler.
  ///
  /// - Returns: A line with the allocations of those operations.
  private static func runForProfiler(_ benchmark: Benchmark, _ count: Int) throws -> String {
    let work = try benchmark.prepare()
    try work(benchmark.operationCount)
    return try AllocationCount.measure { try work(count) }.line(of: benchmark.name)
  }

  private static func loadThresholds(_ options: Options) throws -> Thresholds? {
    guard options.checkPath != nil || options.recordPath != nil else { return nil }
    guard Evaluation.isOptimized else {
      throw CommandError("this is a debug build: --check and --record need swift run -c release")
    }
    guard ChildProgram.find("valgrind") != nil else {
      throw CommandError("--check and --record need valgrind, which isn't in PATH")
    }
    guard let path = options.checkPath else { return nil }
    let file = try readBytes(path)
    return try CommandError.explaining("--check: “\(path)” isn't a file from --record") {
      try Thresholds(file: file)
    }
  }

  private static func measure(_ all: [Benchmark], _ progress: Progress) throws -> [BenchFigures] {
    // Measure all times first, before the callgrind processes load the machine.
    var results = try all.map { benchmark in
      progress.report("\(benchmark.name): time")
      return try BenchFigures(measuring: benchmark)
    }
    guard Evaluation.isOptimized, let valgrind = ChildProgram.find("valgrind") else {
      return results
    }
    let callgrind = try Callgrind(valgrind: valgrind)
    for (index, benchmark) in all.enumerated() where benchmark.isChecked {
      progress.report("\(benchmark.name): counts")
      try callgrind.count(benchmark, into: &results[index])
    }
    return results
  }

  private static func outcome(_ results: [BenchFigures]) -> Outcome {
    let header = ["per operation", "instructions", "ns", "allocations", "bytes", "per second"]
    let rows = results.map { figures in
      let numbers = [figures.instructions, figures.time, figures.allocations, figures.bytes]
      return [figures.name] + numbers.map(text)
        + [text(rate: figures.rate, of: figures.output.unit)]
    }
    var outcome = Outcome()
    outcome.lines = TextTable.lines([header] + rows)
    if !Evaluation.isOptimized {
      outcome.lines += ["", "instructions are not counted: this is a debug build"]
    } else if results.contains(where: { $0.isChecked && $0.instructions == nil }) {
      outcome.lines += ["", "instructions are not counted: valgrind isn't in PATH"]
    }
    outcome.figures = results.map { ($0.name, $0.json) }
    return outcome
  }

  /// Formats a per-second rate with a k or M suffix and its unit.
  static func text(rate: Double?, of unit: String) -> String {
    guard let rate else { return "-" }
    let (scale, name) = rate >= 1e6 ? (1e6, " M") : rate >= 1e3 ? (1e3, " k") : (1, "")
    let scaled = rate / scale
    let number = NumberText.trimmed(scaled, scaled < 99.95 ? 1 : 0) + name
    return unit.isEmpty ? number : "\(number) \(unit)"
  }

  private static func text(_ value: Double?) -> String {
    guard let value else { return "-" }
    return value < 1_000 ? NumberText.trimmed(value, 1) : NumberText.fixed(value, 0)
  }
}
