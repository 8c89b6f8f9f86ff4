internal import CAllocations
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// What one benchmark's operation costs.
struct BenchFigures: Sendable {
  /// What is counted, and so is the same each time; bytes are those requested from `malloc`.
  static let counts = ["instructions", "allocations", "bytes"]

  let name: String
  /// Says that the counts are the same each time, so that they can be compared with earlier ones.
  var isChecked = true
  /// Nil where they can't be counted.
  var instructions: Double?
  var allocations: Double?
  var bytes: Double?
  /// In nanoseconds; the median on this machine.
  var time: Double?
  var output: Benchmark.Output = (1, "")

  /// How many of what the operation brings about come in a second.
  var rate: Double? { time.map { Double(output.count) * 1e9 / max($0, 0.001) } }

  var json: JSON {
    [
      "instructions": instructions, "allocations": allocations, "bytes": bytes, "time_ns": time,
      "per_second": rate,
    ]
  }
}

extension BenchFigures {
  /// Counts what a benchmark allocates, and takes its time.
  init(measuring benchmark: Benchmark) throws {
    self.init(name: benchmark.name, isChecked: benchmark.isChecked, output: benchmark.output)
    let (work, count) = (try benchmark.prepare(), benchmark.operationCount)
    // What the first operations set up is no part of the others' cost.
    try work(count)
    note(try AllocationCount.made { try work(count) }, by: count)
    // What one thread does is not to depend on what keeps the machine busy besides.
    let clock = isChecked ? { MachineClock.processorTime } : { MachineClock.now }
    func nanoseconds(_ count: Int) throws -> Double {
      let begin = clock()
      try work(count)
      return Double(clock().since(begin))
    }
    // 5 ms are long beside the clock's own reading, and short beside other work's turns.
    let many = count * Int(max(1, min(5e6 / max(try nanoseconds(count), 1), 1_000_000)))
    time = Percentiles(try (0..<11).map { _ in try nanoseconds(many) / Double(many) })?.p50
  }

  mutating func note(_ made: AllocationCount, by operationCount: Int) {
    guard allocations_are_counted() else { return }
    allocations = Double(made.count) / Double(operationCount)
    bytes = Double(made.size) / Double(operationCount)
  }
}
