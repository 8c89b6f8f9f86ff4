package import GrapevineCommandLine

/// Percentiles of a sample by the nearest rank.
///
/// The p-th percentile is the smallest value of the sample that at least p % of its values do not
/// exceed: always a value that was measured, never one between two. Of fewer than 100 values p99 is
/// the largest.
package struct Percentiles: Sendable, Equatable, Figure {
  package let p50: Double
  package let p95: Double
  package let p99: Double
  package let max: Double

  /// Takes the percentiles of `sample`; nil if that is empty.
  package init?(_ sample: [Double]) {
    let sorted = sample.sorted()
    guard let last = sorted.last else { return nil }
    func rank(_ percent: Int) -> Double { sorted[(sorted.count * percent + 99) / 100 - 1] }
    (p50, p95, p99, max) = (rank(50), rank(95), rank(99), last)
  }

  package func text(digits: Int) -> String {
    "median \(p50.fixed(digits)), at most \(max.fixed(digits))"
  }

  package var json: JSON { ["p50": p50, "p95": p95, "p99": p99, "max": max] }
}
