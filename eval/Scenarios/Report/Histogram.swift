internal import GrapevineCore

/// Counts times in buckets of under 1 % of their value, so that any number of them fits in memory.
struct Histogram {
  /// Each power of two has `1 << precision` buckets.
  private static let precision: Int = 7

  private var counts: [Int] = Array(repeating: 0, count: 64 << Histogram.precision)
  /// The longest time in each bucket, in nanoseconds.
  private var maxima: [UInt64] = Array(repeating: 0, count: 64 << Histogram.precision)

  mutating func add(_ time: TimeAmount) {
    let value = time / .nanoseconds(1)
    let shift = max(0, 63 - value.leadingZeroBitCount - Histogram.precision)
    let bucket = shift << Histogram.precision + Int(value >> shift)
    counts[bucket] += 1
    maxima[bucket] = max(maxima[bucket], value)
  }

  /// The percentiles in milliseconds, or nil if the histogram is empty.
  ///
  /// Each is a measured time, and less than 1 % above the exact percentile.
  var percentiles: Percentiles? {
    Percentiles(count: counts.reduce(0, +)) { index in
      var (bucket, covered) = (0, counts[0])
      while covered <= index {
        bucket += 1
        covered += counts[bucket]
      }
      return Double(maxima[bucket]) / 1e6
    }
  }
}
