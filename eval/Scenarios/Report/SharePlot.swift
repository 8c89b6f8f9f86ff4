/// Draws a text plot of the percentage of nodes reached over time.
package enum SharePlot {
  /// Plots the cumulative distribution of `times` as a percentage of `total`.
  ///
  /// `times` has the milliseconds until each node was reached, over all runs. Nodes that were never
  /// reached count only in `total`, so they keep the plot below 100 %.
  package static func lines(_ times: [Double], of total: Int) -> [String] {
    guard let last = times.max(), total > 0 else { return ["(no node was reached)"] }
    let (end, width) = (Swift.max(last, 0.001), BarPlot.width)
    let heights = (0..<width).map { column in
      let until = end * Double(column + 1) / Double(width)
      let reached = column == width - 1 ? times.count : times.count { $0 <= until }
      return reached * BarPlot.fullHeight / total
    }
    return BarPlot.lines(heights, scale: ("100%", "50%", "0%"), end: end)
  }
}
