internal import CAllocations
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// The measured cost of one operation of a benchmark.
struct BenchFigures: Sendable {
  /// The names of the deterministic counts.
  ///
  /// `bytes` is the total size requested from `malloc`.
  static let countNames = ["instructions", "allocations", "bytes"]

  let name: String
  /// Whether the counts are deterministic, and can therefore be checked against thresholds.
  var isChecked = true
  /// The instruction count, or nil if it couldn't be measured.
  var instructions: Double?
  var allocations: Double?
  var bytes: Double?
  /// The median time on this machine, in nanoseconds.
  var time: Double?
  var output: Benchmark.Output = (1, "")

  /// The throughput, in units of ``output`` per second.
  var rate: Double? { time.map { Double(output.count) * 1e9 / max($0, 0.001) } }

  var json: JSON {
    [
      "instructions": instructions, "allocations": allocations, "bytes": bytes, "time_ns": time,
      "per_second": rate,
    ]
  }
}

extension BenchFigures {
  /// Measures a benchmark's allocations and time.
  init(measuring benchmark: Benchmark) throws {
    self.init(name: benchmark.name, isChecked: benchmark.isChecked, output: benchmark.output)
    let (work, count) = (try benchmark.prepare(), benchmark.operationCount)
    // Warm up, so that one-time setup isn't counted.
    try work(count)
    recordAllocations(try AllocationCount.measure { try work(count) }, over: count)
    // Single-threaded benchmarks use processor time, which other load on the machine doesn't
    // inflate.
    let clock = isChecked ? { MachineClock.processorTime } : { MachineClock.now }
    func nanoseconds(_ count: Int) throws -> Double {
      let begin = clock()
      try work(count)
      return Double(clock().since(begin).nanoseconds)
    }
    // Aim for 5 ms per sample. That is long compared with a clock read, and short compared with a
    // scheduler time slice.
    let batchSize = count * Int(max(1, min(5e6 / max(try nanoseconds(count), 1), 1_000_000)))
    time =
      Percentiles(try (0..<11).map { _ in try nanoseconds(batchSize) / Double(batchSize) })?.p50
  }

  mutating func recordAllocations(_ total: AllocationCount, over operationCount: Int) {
    guard allocations_are_counted() else { return }
    allocations = Double(total.count) / Double(operationCount)
    bytes = Double(total.size) / Double(operationCount)
  }
}
