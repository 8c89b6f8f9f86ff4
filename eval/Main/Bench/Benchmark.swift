internal import Synchronization

/// A microbenchmark: a small operation that is repeated to measure its cost.
struct Benchmark: Sendable {
  /// A dot-separated name, from general to specific, such as `shard.owner.ring-256`.
  let name: String
  /// The number of operations per measurement.
  ///
  /// If the operations differ from each other, this must be large enough to include every variant.
  let operationCount: Int
  /// The amount of work in one operation, used to print the throughput.
  let output: Output
  /// Whether the counts are deterministic, and can therefore be checked against thresholds.
  ///
  /// Benchmarks that use threads or sockets are only timed.
  private(set) var isChecked = true
  /// Sets up the input data, which isn't measured, and returns the closure to measure.
  let prepare: Preparation

  typealias Preparation = @Sendable () throws -> Work
  /// Performs the operation `operationCount` times.
  typealias Work = (_ operationCount: Int) throws -> Void

  /// A count and the plural name of its unit, such as `(100, "entries")`.
  typealias Output = (count: Int, unit: String)

  init(_ name: String, times: Int, each: Output = (1, ""), _ prepare: @escaping Preparation) {
    (self.name, operationCount, output, self.prepare) = (name, times, each, prepare)
  }

  var timedOnly: Benchmark {
    var benchmark = self
    benchmark.isChecked = false
    return benchmark
  }
}

extension Benchmark {
  /// All benchmarks, in report order.
  static let all = Array(
    [
      shardingBenchmarks, wireBenchmarks, frameBenchmarks, tableBenchmarks, engineBenchmarks,
      nodeBenchmarks, viewBenchmarks, readBenchmarks, sliceBenchmarks,
    ].joined()
  )

  /// Returns the benchmark called `name`, or all benchmarks in the family `name`.
  static func named(_ name: String) -> [Benchmark] {
    all.filter { $0.name == name || $0.name.hasPrefix("\(name).") }
  }

  /// Every name that ``named(_:)`` accepts.
  static var allNames: [String] {
    var names: [String] = []
    for benchmark in all {
      let parts = benchmark.name.split(separator: ".")
      for count in 1...parts.count {
        let name = parts.prefix(count).joined(separator: ".")
        if !names.contains(name) { names.append(name) }
      }
    }
    return names
  }

  /// Runs `body` `count` times, and passes the sum of its results to ``blackHole(_:)``.
  @inline(__always)
  static func loop<Sum: FixedWidthInteger>(_ count: Int, _ body: (Int) throws -> Sum) rethrows {
    var sum = Sum.zero
    for index in 0..<count { sum &+= try body(index) }
    blackHole(sum)
  }

  /// Consumes a result, so that the compiler can't optimize away the operation that produced it.
  static func blackHole(_ value: some FixedWidthInteger) {
    sink.wrappingAdd(UInt64(truncatingIfNeeded: value), ordering: .relaxed)
  }

  /// The sum of all consumed results, which the compiler must assume is read elsewhere.
  static let sink = Atomic<UInt64>(0)
}
