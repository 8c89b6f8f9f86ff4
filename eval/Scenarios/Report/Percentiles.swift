package import GrapevineCommandLine

/// Percentiles of a sample, computed by the nearest-rank method.
///
/// The p-th percentile is the smallest sample value that is greater than or equal to p % of the
/// values. It is always a measured value, never an interpolated one. With fewer than 100 values,
/// p99 is the maximum.
package struct Percentiles: Sendable, Equatable, JSONConvertible {
  package let p50: Double
  package let p95: Double
  package let p99: Double
  package let max: Double

  /// Computes the percentiles of `sample`, or returns nil if it is empty.
  package init?(_ sample: [Double]) {
    let sorted = sample.sorted()
    self.init(count: sorted.count) { sorted[$0] }
  }

  /// Computes the percentiles of `count` values, which `value` returns by their sorted index.
  init?(count: Int, _ value: (_ index: Int) -> Double) {
    guard count > 0 else { return nil }
    func rank(_ percent: Int) -> Double { value((count * percent + 99) / 100 - 1) }
    (p50, p95, p99, max) = (rank(50), rank(95), rank(99), rank(100))
  }

  package func text(digits: Int) -> String {
    "median \(p50.fixed(digits)), at most \(max.fixed(digits))"
  }

  package var json: JSON { ["p50": p50, "p95": p95, "p99": p99, "max": max] }
}
