internal import GrapevineCommandLine

/// Draws a text plot of staleness over time.
enum StalenessPlot {
  /// Plots `ages`, which has one value for each time slice; all times are in milliseconds.
  ///
  /// A column shows the highest of its slices. The writes ended after `busyCount` slices.
  static func lines(_ ages: [Double], slice: Double, busyCount: Int) -> [String] {
    guard let peak = ages.max(), peak > 0 else { return ["(no write was ever missing)"] }
    let width = BarPlot.width
    let heights = (0..<width).map { column in
      let first = column * ages.count / width
      let age = ages[first..<max(first + 1, (column + 1) * ages.count / width)].max() ?? 0
      return Int((age / peak * Double(BarPlot.fullHeight)).rounded(.up))
    }
    let (unit, scale) = peak < 9_999 ? ("ms", 1.0) : peak < 9_999_000 ? ("s", 1e3) : ("min", 6e4)
    func label(_ age: Double) -> String { (age / scale).fixed(age / scale < 99 ? 1 : 0) }
    return ["age of the oldest write that an observer lacks, in \(unit) (┴: the writes end):"]
      + BarPlot.lines(
        heights,
        scale: (label(peak), label(peak / 2), "0"),
        end: slice * Double(ages.count),
        mark: min(width - 1, busyCount * width / ages.count)
      )
  }
}
